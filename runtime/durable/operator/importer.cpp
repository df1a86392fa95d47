#include "runtime/durable/operator/importer.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/durable/operator/entity_digest.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

constexpr std::size_t import_batch_parts_max = 256;

} // namespace

importer::importer(const std::string& set, endpoints io, import_options options,
                   std::uint64_t retry_timeout_ms)
  : steps_(set, io, retry_timeout_ms),
    io_(std::move(io)),
    options_(std::move(options)) {
  // nop
}

result<import_outcome> importer::run() && {
  if (!options_.stamp.empty() && (!options_.overwrites || !read_stamp(options_.stamp)))
    return make_error(errc::invalid_argument,
                      "A stamp has 16 hexadecimal digits, and applies only to an overwrite.");
  auto done = steps_.require_set();
  if (done)
    done = steps_.require_host();
  if (done)
    done = run_pass(pass::check);
  auto& bad_lines = outcome_.bad_lines;
  std::stable_sort(bad_lines.listed.begin(), bad_lines.listed.end(),
                   [](const auto& a, const auto& b) { return a.line < b.line; });
  if (done && bad_lines.count == 0) {
    if (outcome_.entities == 0) // A failed export leaves an empty file.
      return make_error(errc::invalid_argument, "The input has no entities.");
    if (!options_.stamp.empty() && outcome_.entities != 1)
      return make_error(errc::invalid_argument, "A stamp applies only to a single entity.");
    done = run_pass(pass::write);
  }
  return done ? result<import_outcome>{std::move(outcome_)} : done.error();
}

/// A later part of an entity starts a batch, because its request depends on the previous reply.
result<void> importer::run_pass(pass kind) {
  const auto flush = [&] {
    auto done = batch_.empty()        ? result<void>{}
                : kind == pass::check ? check_batch()
                                      : write_batch();
    batch_.clear();
    batch_bytes_ = 0;
    if (options_.progress)
      options_.progress(outcome_);
    return done;
  };
  const auto add = [&](entity_part part) {
    if (kind == pass::write && outcome_.bad_lines.count != 0)
      return result<void>{
        make_error(errc::invalid_argument, "The input has changed during the import.")};
    const bool fits = part.is_first && batch_.size() < import_batch_parts_max
                      && batch_bytes_ + part.bytes <= import_part_bytes_max;
    auto done = fits ? result<void>{} : flush();
    batch_bytes_ += part.bytes;
    batch_.push_back(std::move(part));
    return done;
  };
  const auto read = io_.read_input(add, outcome_.bad_lines);
  return read ? flush() : read;
}

result<void> importer::check_batch() {
  check_import_request request;
  for (auto& part : batch_)
    request.parts.push_back(std::move(part.values));
  auto checked = steps_.retry([&] { return io_.check(request); });
  if (!checked)
    return checked.error();
  if (checked->digests.size() != batch_.size()
      || checked->causes.size() != checked->bad_lines.size())
    return make_error(errc::malformed, "A host's reply to the check of an import is incomplete.");
  std::size_t bad = 0;
  for (std::size_t index = 0; index < batch_.size(); ++index) {
    const auto& part = batch_[index];
    outcome_.entities += part.is_first ? 1 : 0;
    if (!part.is_first || !part.is_last)
      totals_[part.line] += checked->digests[index];
    for (const auto& value : request.parts[index])
      if (bad < checked->bad_lines.size() && checked->bad_lines[bad] == value.line)
        outcome_.bad_lines.add({part.key, value.line, std::move(checked->causes[bad++])});
  }
  return {};
}

// -- writing --------------------------------------------------------------------------------------

std::uint64_t importer::expected_stamp(const entity_part& part) const {
  return options_.overwrites ? read_stamp(options_.stamp).value_or(part.stamp) : 0;
}

import_request importer::make_request(const entity_part& part) const {
  const auto total = totals_.find(part.line);
  return {part.values, part.is_first ? expected_stamp(part) : current_.written_digest,
          total != totals_.end() ? std::optional{total->second} : std::nullopt, part.is_first,
          options_.is_dry_run};
}

/// The first batch ignores the store's memory, so that an entity can be repaired in a full store.
result<void> importer::write_batch() {
  if (!batch_.front().is_first && current_.is_decided)
    batch_.erase(batch_.begin());
  const bool checks_memory = std::exchange(has_sent_, true) && !options_.is_dry_run;
  std::vector<std::optional<import_reply>> replies(batch_.size());
  auto done = steps_.retry([&] {
    auto out = checks_memory ? steps_.check_memory(bulk_memory_percent_max) : result<void>{};
    std::vector<std::size_t> indexes;
    std::vector<std::pair<std::string, import_request>> requests;
    for (std::size_t index = 0; out && index < batch_.size(); ++index)
      if (!replies[index]) {
        indexes.push_back(index);
        requests.emplace_back(batch_[index].key, make_request(batch_[index]));
      }
    const auto received = requests.empty() ? decltype(io_.send(requests)){} : io_.send(requests);
    for (std::size_t sent = 0; sent < indexes.size(); ++sent)
      if (const auto& reply = received.at(sent))
        replies[indexes[sent]] = *reply;
      else if (out || is_transient_in_bulk(out.error().code))
        out = make_error(reply.error().code, "The import stopped at the entity in line "
                                               + std::to_string(batch_[indexes[sent]].line) + ": "
                                               + reply.error().message);
    return out;
  });
  for (std::size_t index = 0; index < batch_.size(); ++index)
    if (replies[index])
      on_reply(batch_[index], *replies[index]);
  return done;
}

void importer::on_reply(const entity_part& part, const import_reply& reply) {
  if (part.is_first)
    current_ = {};
  current_.written_digest += reply.added;
  current_.has_written = current_.has_written || reply.is_accepted;
  const auto total = part.is_first && part.is_last ? reply.added : totals_[part.line];
  const auto digest = reply.is_accepted ? current_.written_digest : reply.found;
  const bool is_complete = digest == total || (reply.is_accepted && options_.is_dry_run);
  current_.is_decided = is_complete || part.is_last;
  if (is_complete)
    ++(!current_.has_written       ? outcome_.unchanged
       : expected_stamp(part) != 0 ? outcome_.replaced
                                   : outcome_.created);
  else if (part.is_last)
    outcome_.conflicts.add({part.key, part.line, describe_conflict(part, digest)});
}

std::string importer::describe_conflict(const entity_part& part, std::uint64_t found) const {
  if (found == 0)
    return "The entity was erased since its export. An import without overwriting creates it.";
  const auto* cause = current_.has_written ? "The entity has changed while its rows were imported, "
                                             "and now lacks some of them."
                      : !options_.overwrites      ? "The entity exists."
                      : expected_stamp(part) == 0 ? "The entity exists, and its line has no stamp."
                                                  : "The entity has changed since its export.";
  return cause + (" Its stamp is " + write_stamp(found) + '.');
}

} // namespace quorate::durable
