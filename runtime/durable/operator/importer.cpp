#include "runtime/durable/operator/importer.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/durable/operator/entity_digest.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

constexpr std::size_t import_batch_parts_max = 256;

/// A host of another release can't read the requests of an import.
error with_release_advice(error reason) {
  if (reason.code == errc::malformed)
    reason.message = "A host of the set can't read this release's import. Repeat the import when "
                     "all hosts have this release. The host says: "
                     + reason.message;
  return reason;
}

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
  for (const auto& part : batch_) {
    auto& content = request.parts.emplace_back(part.content);
    if (!content.is_last)
      content.timers.clear();
  }
  auto checked = steps_.retry([&] { return io_.check(request); });
  if (!checked)
    return with_release_advice(checked.error());
  if (checked->size() != batch_.size())
    return make_error(errc::malformed, "A host's reply to the check of an import is incomplete.");
  for (std::size_t index = 0; index < batch_.size(); ++index) {
    const auto& part = batch_[index];
    auto& found = (*checked)[index];
    outcome_.entities += part.is_first ? 1 : 0;
    if (!part.is_first || !part.content.is_last)
      totals_[part.line] += found.digest;
    checked_row_bytes_ = (part.is_first ? 0 : checked_row_bytes_) + found.row_bytes;
    if (part.content.is_last && checked_row_bytes_ > limits::durable_rows_bytes_max)
      found.bad_lines.push_back(
        {part.line, "The entity's rows exceed 64 MiB when they are stored. Remove some of them."});
    for (auto& bad : found.bad_lines)
      outcome_.bad_lines.add({part.key, bad.line, std::move(bad.cause)});
  }
  return {};
}

// -- writing --------------------------------------------------------------------------------------

std::uint64_t importer::expected_stamp(const entity_part& part) const {
  return options_.overwrites ? read_stamp(options_.stamp).value_or(part.stamp) : 0;
}

import_request importer::make_request(const entity_part& part) const {
  const auto total = totals_.find(part.line);
  import_request out{part.content,
                     part.is_first ? expected_stamp(part) : current_.written_digest,
                     total != totals_.end() ? std::optional{total->second} : std::nullopt,
                     part.is_first,
                     options_.is_dry_run,
                     part.keeps_timers,
                     expected_stamp(part) == part.stamp};
  auto& timers = out.part.timers;
  if (!part.is_first && current_.due_ms.size() == timers.size())
    for (std::size_t index = 0; index < timers.size(); ++index)
      timers[index].due_ms = current_.due_ms[index];
  return out;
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
                                               + with_release_advice(reply.error()).message);
    return out;
  });
  for (std::size_t index = 0; index < batch_.size(); ++index)
    if (replies[index])
      on_reply(batch_[index], *replies[index]);
  return done;
}

void importer::on_reply(const entity_part& part, const import_reply& reply) {
  if (part.is_first)
    current_ = {0, reply.due_ms};
  const bool is_accepted = reply.verdict == import_verdict::accepted;
  current_.written_digest += reply.added;
  current_.has_written = current_.has_written || is_accepted;
  const bool is_complete = reply.verdict == import_verdict::equal
                           || (is_accepted && (part.content.is_last || options_.is_dry_run));
  // After another stamp, a later part may continue an import that was interrupted.
  current_.is_decided = is_complete || part.content.is_last
                        || (!is_accepted && reply.verdict != import_verdict::other_stamp);
  if (is_complete)
    ++(!current_.has_written       ? outcome_.unchanged
       : expected_stamp(part) != 0 ? outcome_.replaced
                                   : outcome_.created);
  else if (current_.is_decided)
    outcome_.conflicts.add({part.key, part.line, describe_conflict(part, reply)});
}

std::string importer::describe_conflict(const entity_part& part, const import_reply& reply) const {
  if (reply.verdict == import_verdict::expired)
    return "The line's expiry has passed, and would erase the entity at once. To import the "
           "entity, change or remove the field 'expires'.";
  if (reply.verdict == import_verdict::foreign_timers)
    return "The entity has reminders or an expiry, which belong to another state than the line's. "
           "Give the line the fields 'reminders' and 'expires' that it needs; \"reminders\":[] "
           "cancels all.";
  if (reply.found == 0)
    return "The entity was erased since its export. An import without overwriting creates it.";
  const auto* cause = current_.has_written ? "The entity has changed while its rows were imported, "
                                             "and now lacks some of them."
                      : !options_.overwrites      ? "The entity exists."
                      : expected_stamp(part) == 0 ? "The entity exists, and its line has no stamp."
                                                  : "The entity has changed since its export.";
  return cause + (" Its stamp is " + write_stamp(reply.found) + '.');
}

} // namespace quorate::durable
