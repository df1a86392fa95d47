// What the tests of pairs of releases share: a set's record, a host that has joined it, and the
// search for a violation.
#pragma once

#include "actors/durable/item_json.hpp"
#include "actors/durable/value_import.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/schema/layout_json.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>

namespace quorate::durable::release_pairs {

struct violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline void require(bool holds, const std::string& property) {
  if (!holds)
    throw violation{property};
}

/// A host of one state type, which is named `t`, with the set's record at its start.
class host {
public:
  host(const detail::type_description& type, const layout& recorded)
    : versions_("The state", {&type}, nullptr) {
    versions_.use_types({stored_type{type, recorded}}, current_);
  }
  host(const host&) = delete;
  host& operator=(const host&) = delete;

  const stored_type& type() const {
    return versions_.types().front();
  }
  result<api::local_value> read(const std::string& stored) const {
    return versions_.read(stored);
  }
  result<std::string> write(std::string local, const std::string& stored = {}) const {
    const auto previous = read(stored);
    return previous ? versions_.write(std::move(local), *previous, stored) : previous.error();
  }
  result<std::string> import(const std::string& json) const {
    return api::import_value(versions_, {&type().description()}, {1, {}, {}, "t", 1, json},
                             "state");
  }

private:
  api::current_types current_;
  api::stored_versions versions_;
};

class set_record {
public:
  /// Returns null if the set refuses the release.
  std::unique_ptr<host> join(const detail::type_description& type) {
    const auto merged = record_of(type, text_);
    if (!merged)
      return nullptr;
    text_ = to_text(*merged);
    return std::make_unique<host>(type, *merged);
  }
  std::string exported(const std::string& stored) const {
    return json_converter{text_}.to_exported(stored);
  }
  /// Returns the state in the SQL view.
  std::string queried(const std::string& stored) const {
    return api::to_database_json(
      json_converter{text_}.convert(stored, json_form::api).value_or(""));
  }
  const std::string& text() const noexcept {
    return text_;
  }

private:
  std::string text_;
};

/// Calls `run` with each seed, and returns the first violation, or an empty text.
template <class Run>
std::string first_violation(std::uint64_t seeds, const Run& run) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    try {
      run(seed);
    } catch (const violation& found) {
      return "seed " + std::to_string(seed) + ": " + found.what();
    }
  return {};
}

template <class Run>
void expect_to_catch([[maybe_unused]] std::initializer_list<mutant> mutants,
                     [[maybe_unused]] std::uint64_t seeds, [[maybe_unused]] const Run& run) {
#ifdef QUORATE_CHECKED
  for (const auto each : mutants) {
    base::set_mutant(each);
    EXPECT_NE(first_violation(seeds, run), "") << "mutant " << static_cast<int>(each);
    base::set_mutant(mutant::none);
  }
#else
  GTEST_SKIP() << "Only a checked build has mutants.";
#endif
}

} // namespace quorate::durable::release_pairs
