// Late fields are fields added to a message after its release. They form the tail of a frame, in
// ascending order and each with a number and a length, so that a build can skip unknown fields
// (docs/internals/wire.md).
//
// A message declares its late fields next to its `inspect`, with numbers that are never reused:
//
//   template <class Visitor>
//   void late_fields(Visitor& f, node_status& x) {
//     f(1, x.waits_for);
//     f(2, x.serves);
//   }
//
// Only frames have late fields. Log entries, snapshots and tables don't, because replicas would
// diverge if one skipped a field that another reads.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/node.hpp"
#include "messages/wire.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/variants.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::wire {

// -- traversal ------------------------------------------------------------------------------------

/// A no-op visitor, used to detect `late_fields` overloads.
struct noop_field_visitor {
  template <class Field>
  void operator()(std::uint8_t, Field&) {
    // nop
  }
};

template <class T, class = void>
inline constexpr bool has_late_fields = false;

template <class T>
inline constexpr bool
  has_late_fields<T, std::void_t<decltype(late_fields(std::declval<noop_field_visitor&>(),
                                                      std::declval<T&>()))>> = true;

/// Calls `visit` for each nested part of a message that has late fields (fields added after the
/// message's release), innermost first. Descends into calls, envelopes and the active alternative
/// of variants. The late fields of all parts share one numbering, so wrappers use higher numbers
/// (200 and up) than their contents.
template <class Visit>
class late_field_traverser {
public:
  explicit late_field_traverser(Visit& visit) : visit_(&visit) {
    // nop
  }

  template <class T>
  void traverse(T& x) const {
    visit_part(x);
  }

  template <class Content>
  void traverse(call<Content>& x) const {
    traverse(x.content);
    visit_part(x);
  }

  void traverse(node_mail& x) const {
    traverse(x.message);
    visit_part(x);
  }

  void traverse(raft::envelope& x) const {
    traverse(x.content);
    visit_part(x);
  }

  template <class... Ts>
  void traverse(std::variant<Ts...>& x) const {
    base::visit_alternative(x, [this](auto& alternative) {
      this->traverse(alternative);
      return true;
    });
  }

private:
  template <class T>
  void visit_part(T& x) const {
    if constexpr (has_late_fields<T>)
      (*visit_)(x);
  }

  Visit* visit_;
};

// -- writing --------------------------------------------------------------------------------------

struct late_field {
  std::uint8_t number = 0;
  std::string bytes;
};

/// Encodes the late fields (fields added after release) of `x`, including those with default
/// values, but not those of nested messages.
template <class T>
std::vector<late_field> encode_late_fields(T& x) {
  std::vector<late_field> out;
  const auto add = [&out](std::uint8_t number, const auto& value) {
    out.push_back({number, base::encode(value)});
  };
  late_fields(add, x);
  return out;
}

/// Returns true if all fields that were added to the message after its release are known to have
/// default values. Frequent messages overload this function to avoid encoding those fields twice.
template <class T>
bool has_usual_late_fields(const T&) noexcept {
  return false;
}

/// Appends a message's late fields (fields added after its release), omitting those that have their
/// default value.
template <class T>
void write_late_fields(std::string& to, const T& x) {
  base::encoder f{to};
  std::uint8_t last = 0;
  const auto write_part = [&](auto& part) {
    using part_type = std::decay_t<decltype(part)>;
    if (has_usual_late_fields(part))
      return;
    part_type untouched{};
    const auto defaults = encode_late_fields(untouched);
    const auto fields = encode_late_fields(part);
    for (std::size_t i = 0; i < fields.size(); ++i) {
      QUORATE_CHECK(fields[i].number > last, "number", fields[i].number, "last", last);
      last = fields[i].number;
      if (fields[i].bytes == defaults[i].bytes)
        continue;
      f.value(last);
      f.value(fields[i].bytes);
    }
  };
  late_field_traverser{write_part}.traverse(const_cast<T&>(x)); // NOLINT: it is only read, as by
                                                                // `inspect`
}

// -- reading --------------------------------------------------------------------------------------

/// Parses the late fields at the end of a frame: the fields added to the message after its release.
class late_field_reader {
public:
  /// Splits the remaining untrusted bytes of `from` into numbered fields. Errors: `malformed`, with
  /// the position of the problem.
  static result<late_field_reader> parse(base::decoder& from);

  /// Fills the late fields of a message. Errors: `malformed`.
  template <class T>
  result<void> read(T& target) const {
    result<void> done;
    const auto read_field = [&](std::uint8_t number, auto& value) {
      for (const auto& [found, bytes] : fields_)
        if (found == number && done)
          done = read_value(number, bytes, value);
    };
    const auto read_part = [&](auto& part) { late_fields(read_field, part); };
    late_field_traverser{read_part}.traverse(target);
    return done;
  }

private:
  template <class Value>
  static result<void> read_value(std::uint8_t number, std::string_view bytes, Value& value) {
    base::decoder f{bytes};
    f.value(value);
    auto done = f.finish();
    return done ? done : field_error(number, done.error());
  }

  static error field_error(std::uint8_t number, const error& cause);

  std::vector<std::pair<std::uint8_t, std::string_view>> fields_; ///< Ascending by number.
};

} // namespace quorate::wire
