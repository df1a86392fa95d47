#include "apps/quorate/recover_text.hpp"

#include "quorate/internal/recover.hpp"
#include "runtime/base/text/shell_quoted.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <tuple>

namespace quorate::app {

namespace {

using nlohmann::ordered_json;
using recover::named_node;
using recover::survivor;

using lines = std::vector<std::string>;

std::string number(std::uint64_t x) {
  return std::to_string(x);
}

std::string named(const std::vector<named_node>& nodes) {
  std::string out;
  for (const auto& each : nodes)
    out += (out.empty() ? "" : ", ") + each.name + " (" + to_string(each.id) + ')';
  return out.empty() ? "none" : out;
}

std::string log_of(const survivor& disk) {
  auto out = disk.first ? "entries " + number(disk.first.value) + " to " + number(disk.last.value)
                        : "nothing after the snapshot";
  out += ", the last of term " + number(disk.last_term.value);
  return out + "; the node is in term " + number(disk.current_term.value);
}

/// Of a survivor that has a log, damaged or not.
void add_log(const survivor& disk, lines& to) {
  to.push_back("  log       " + log_of(disk));
  to.push_back("  commit    entry " + number(disk.commit.value)
               + " is known to be committed; snapshot "
               + (disk.snapshot ? "up to entry " + number(disk.snapshot.value) : "none"));
}

void add_state(const survivor& disk, lines& to) {
  to.push_back("  nodes     version " + number(disk.version.value) + "; this node is "
               + disk.position + "; voters " + named(disk.voters));
  if (!disk.outgoing.empty())
    to.push_back("            in a joint change away from " + named(disk.outgoing));
  to.push_back("  store     " + number(disk.keys) + " keys at revision " + number(disk.store.value)
               + (disk.store_index ? ", as of entry " + number(disk.store_index->value) : ""));
}

void add_failure(const recover::failed_entry& entry, lines& to) {
  to.push_back("  FAILS     entry " + number(entry.index.value) + " of term "
               + number(entry.entry_term.value) + " (" + entry.kind + ", " + number(entry.bytes)
               + " bytes): " + entry.detail);
}

/// Names the ways past the entry that fails in `disk`.
void add_failure_advice(const survivor& disk, lines& to) {
  const auto& entry = *disk.failure;
  const auto directory = base::shell_quoted(disk.directory);
  const auto to_index = " --to-index " + number(entry.index.value - 1);
  to.emplace_back();
  to.push_back(
    "Entry " + number(entry.index.value)
    + " fails on replay. If more memory or a newer release can apply it, nothing is lost.");
  to.emplace_back(
    "Otherwise, see what dropping it and all later entries costs, or export the data before it:");
  to.emplace_back();
  to.push_back("  quorate recover plan " + directory + to_index);
  to.push_back("  quorate recover export " + directory + " FILE" + to_index);
}

void add_survivor(const survivor& disk, bool newest, lines& to) {
  auto head = disk.directory;
  if (disk.cluster)
    head += ": node " + disk.name + " (" + to_string(disk.id) + ')';
  else if (!disk.name.empty())
    head += ": node " + disk.name;
  to.push_back(head + (newest ? " - the newest" : ""));
  if (disk.unusable.code != errc::none)
    to.push_back("  UNUSABLE  " + to_string(disk.unusable));
  if (disk.cluster)
    to.push_back("  cluster   " + (disk.cluster_name.empty() ? "" : disk.cluster_name + ", ")
                 + "fingerprint " + to_string(disk.cluster));
  if (disk.storage)
    to.push_back("  storage   " + to_string(disk.storage) + ", boot " + number(disk.boots));
  if (disk.last)
    add_log(disk, to);
  if (disk.version)
    add_state(disk, to);
  if (disk.failure)
    add_failure(*disk.failure, to);
}

void add_list(const std::string& heading, const std::vector<std::string>& sentences, lines& to) {
  to.emplace_back();
  to.push_back(heading);
  for (const auto& each : sentences)
    to.push_back("  - " + each);
}

// -- JSON -----------------------------------------------------------------------------------------

/// What others wrote into their names needn't be UTF-8.
std::string line(const ordered_json& x) {
  return x.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

ordered_json as_json(const error& why) {
  return {{"code", std::string{to_string(why.code)}}, {"message", why.message}};
}

ordered_json as_json(const std::vector<named_node>& nodes) {
  auto out = ordered_json::array();
  for (const auto& each : nodes)
    out.push_back({{"id", each.id.value}, {"name", each.name}});
  return out;
}

const char* failure_cause_name(recover::failure_cause cause) {
  using recover::failure_cause;
  switch (cause) {
  case failure_cause::invalid_entry:
    return "invalid_entry";
  case failure_cause::exception:
    return "exception";
  case failure_cause::out_of_memory:
    return "out_of_memory";
  case failure_cause::aborted:
    return "aborted";
  case failure_cause::killed:
    return "killed";
  case failure_cause::timeout:
    return "timeout";
  case failure_cause::crashed:
    break;
  }
  return "crashed";
}

ordered_json as_json(const recover::failed_entry& entry) {
  return {{"index", entry.index.value},
          {"term", entry.entry_term.value},
          {"kind", entry.kind},
          {"bytes", entry.bytes},
          {"cause", failure_cause_name(entry.cause)},
          {"detail", entry.detail}};
}

ordered_json as_json(const recover::dropped_entries& dropped) {
  if (!dropped.first)
    return nullptr;
  return {{"first", dropped.first.value},
          {"last", dropped.last.value},
          {"committed", dropped.committed},
          {"membership_changes", dropped.membership_changes},
          {"auth_changes", dropped.auth_changes}};
}

ordered_json as_json(const survivor& disk) {
  return {{"directory", disk.directory},
          {"unusable", disk.unusable.code != errc::none ? as_json(disk.unusable) : ordered_json{}},
          {"name", disk.name},
          {"id", disk.id.value},
          {"storage", to_string(disk.storage)},
          {"cluster_name", disk.cluster_name},
          {"cluster", to_string(disk.cluster)},
          {"boots", disk.boots},
          {"term", disk.current_term.value},
          {"first", disk.first.value},
          {"last", disk.last.value},
          {"last_term", disk.last_term.value},
          {"commit", disk.commit.value},
          {"snapshot", disk.snapshot.value},
          {"floor", disk.floor.value},
          {"version", disk.version.value},
          {"position", disk.position},
          {"voters", as_json(disk.voters)},
          {"outgoing", as_json(disk.outgoing)},
          {"keys", disk.keys},
          {"revision", disk.store.value},
          {"log_time_ms", disk.log_time_ms},
          {"store_index", disk.store_index.value_or(disk.last).value},
          {"failure", disk.failure ? as_json(*disk.failure) : ordered_json{}}};
}

} // namespace

std::vector<std::string> text_of(const recover::report& what) {
  lines out;
  for (std::size_t i = 0; i < what.survivors.size(); ++i)
    add_survivor(what.survivors[i], what.newest == i, out);
  if (!what.objections.empty())
    add_list("These don't belong together:", what.objections, out);
  // An invalid entry makes its directory unusable as a whole, so there may be no newest directory.
  const auto advised = what.newest
                         ? what.survivors.begin() + static_cast<std::ptrdiff_t>(*what.newest)
                         : std::max_element(
                           what.survivors.begin(), what.survivors.end(),
                           [](const survivor& a, const survivor& b) {
                             return std::tuple{a.failure.has_value(), a.last_term, a.last}
                                    < std::tuple{b.failure.has_value(), b.last_term, b.last};
                           });
  if (what.objections.empty() && advised != what.survivors.end() && advised->failure
      && advised->failure->index.value > 1)
    add_failure_advice(*advised, out);
  return out;
}

std::vector<std::string> text_of(const recover::plan& what) {
  lines out;
  add_survivor(what.from, false, out);
  add_list("What will be done:", what.steps, out);
  add_list("What may be lost:", what.losses, out);
  out.emplace_back();
  out.emplace_back(
    "Never start another node of the old cluster on its old directory: a majority of "
    "such nodes");
  out.emplace_back("would continue as a second cluster. When you have ruled that out, run:");
  out.emplace_back();
  out.push_back(
    "  quorate recover apply " + base::shell_quoted(what.from.directory) + " --confirm "
    + base::shell_quoted(what.phrase)
    + (what.dropped.first ? " --to-index " + number(what.dropped.first.value - 1) : ""));
  return out;
}

std::vector<std::string> text_of(const recover::outcome& what, const std::string& directory) {
  lines out;
  out.push_back(directory
                + (what.changed ? " now belongs to the only voter of cluster "
                                : " was already recovered, as the only voter of cluster ")
                + to_string(what.cluster) + ", at version " + number(what.version.value)
                + " of its nodes config.");
  if (!what.backup.empty())
    out.push_back("The previous state is saved in " + what.backup + ": never start a node on it.");
  if (what.changed)
    out.emplace_back(
      "Start this node, then the others with empty directories: they join automatically.");
  return out;
}

std::vector<std::string> text_of(const recover::exported_backup& exported,
                                 const std::string& file) {
  lines out;
  add_survivor(exported.from, false, out);
  add_list("What the backup lacks:", exported.losses, out);
  out.emplace_back();
  out.push_back("Saved " + file + ". 'quorate backup restore' starts a new cluster from it.");
  return out;
}

std::string json_of(const recover::exported_backup& exported, const std::string& file) {
  const ordered_json out{{"file", file},
                         {"from", as_json(exported.from)},
                         {"dropped", as_json(exported.dropped)},
                         {"losses", exported.losses}};
  return line(out);
}

std::string json_of(const recover::report& what) {
  ordered_json out{{"survivors", ordered_json::array()}};
  for (const auto& each : what.survivors)
    out["survivors"].push_back(as_json(each));
  out["newest"] = what.newest ? ordered_json(what.survivors[*what.newest].directory)
                              : ordered_json{};
  out["objections"] = what.objections;
  return line(out);
}

std::string json_of(const recover::plan& what) {
  const ordered_json out{{"from", as_json(what.from)},
                         {"phrase", what.phrase},
                         {"version", what.version.value},
                         {"term", what.current_term.value},
                         {"removed", as_json(what.removed)},
                         {"parked", as_json(what.parked)},
                         {"forced_first", what.forced_first.value},
                         {"forced_last", what.forced_last.value},
                         {"losses", what.losses},
                         {"steps", what.steps},
                         {"dropped", as_json(what.dropped)}};
  return line(out);
}

std::string json_of(const recover::outcome& what, const std::string& directory) {
  const ordered_json out{{"directory", directory},
                         {"changed", what.changed},
                         {"cluster", to_string(what.cluster)},
                         {"version", what.version.value},
                         {"backup", what.backup}};
  return line(out);
}

std::string json_of(const error& why) {
  return line({{"error", as_json(why)}});
}

} // namespace quorate::app
