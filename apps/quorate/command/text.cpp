#include "apps/quorate/command/text.hpp"

#include "runtime/base/text/utc.hpp"
#include "apps/quorate/command/table.hpp"
#include "apps/quorate/command/words.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace quorate::app {

namespace {

std::string about(const guard_report& x) {
  auto value = x.value;
  if (!x.holds && x.refusal != errc::none)
    value += " (" + std::string{to_string(x.refusal)} + ')';
  return value;
}

std::string text_of_next(const transition_report& x, const nodes_view& view) {
  auto text = "  " + std::string{to_string(x.event)} + " by " + std::string{to_string(x.by)} + ", "
              + printable(x.from) + " to " + printable(x.to)
              + (x.possible ? ": possible\n" : ": not now\n");
  std::vector<std::vector<std::string>> rows;
  for (const auto& each : x.guards)
    rows.push_back({"    " + each.guard, each.holds ? "holds" : "fails",
                    each.node ? label_of(view, each.node) : "", about(each)});
  return text + table_text(rows);
}

std::string age(std::uint64_t then_ms, std::uint64_t now_ms) {
  return now_ms > then_ms ? rough_time(now_ms - then_ms) : "0s";
}

} // namespace

std::string table_text(const std::vector<std::vector<std::string>>& rows) {
  auto safe = rows;
  for (auto& row : safe)
    for (auto& cell : row)
      cell = printable(cell);
  std::string text;
  for (const auto& line : aligned(safe))
    text += line + '\n';
  return text;
}

std::string rough_time(std::uint64_t ms) {
  const auto s = ms / 1'000;
  if (s < 120)
    return std::to_string(s) + 's';
  if (s < 2 * 3'600)
    return std::to_string(s / 60) + 'm';
  if (s < 2 * 86'400)
    return std::to_string(s / 3'600) + 'h';
  return std::to_string(s / 86'400) + 'd';
}

const node_row* find_row(const nodes_view& view, node_id id) {
  const auto found = std::find_if(view.rows.begin(), view.rows.end(),
                                  [id](const node_row& x) { return x.record.id == id; });
  return found == view.rows.end() ? nullptr : &*found;
}

std::string label_of(const nodes_view& view, node_id id) {
  const auto* row = find_row(view, id);
  if (row == nullptr)
    return to_string(id);
  return printable(row->record.name) + (row->record.lost ? " (" + to_string(id) + ')' : "");
}

std::string list_text(const std::vector<node_id>& x, const nodes_view& view,
                      const std::vector<node_move>& moves) {
  const auto label = [&](node_id id) {
    const auto own = std::find_if(moves.begin(), moves.end(),
                                  [id](const node_move& each) { return each.node == id; });
    if (own == moves.end() || own->name.empty())
      return label_of(view, id);
    const bool is_name_shared = std::any_of(moves.begin(), moves.end(), [&](const node_move& each) {
      return each.node != id && each.name == own->name;
    });
    return printable(own->name) + (is_name_shared ? " (" + to_string(id) + ')' : "");
  };
  std::string text;
  for (std::size_t i = 0; i < x.size(); ++i)
    text += (i == 0 ? "" : i + 1 == x.size() ? " and " : ", ") + label(x[i]);
  return text.empty() ? "none" : text;
}

std::string text_of(const change_preview& x, const nodes_view& view) {
  auto text = "  " + std::string{to_string(x.event)} + " to version "
              + std::to_string(x.version.value) + (x.joint ? ", joint" : "") + "; voters then "
              + list_text(x.voters, view, x.moves) + '\n';
  std::vector<std::vector<std::string>> rows;
  for (const auto& each : x.moves)
    rows.push_back({"    " + each.name, to_string(each.node), each.from + " to " + each.to});
  text += table_text(rows);
  if (x.hands_over_to)
    text += "    leadership goes to " + label_of(view, x.hands_over_to) + " first\n";
  return text;
}

std::string text_of(const explanation& x, const nodes_view& view) {
  auto text = (x.name.empty() ? to_string(x.node)
                              : printable(x.name) + " (" + to_string(x.node) + ')')
              + ": " + printable(x.summary) + '\n';
  for (const auto& each : x.next)
    text += text_of_next(each, view);
  return text;
}

std::string text_of(const membership_plan& x, const nodes_view& view) {
  auto text = printable(x.summary) + '\n';
  if (x.in_flight)
    text += "In flight:\n" + text_of(*x.in_flight, view);
  for (const auto& each : x.intents)
    text += "Waiting: " + std::string{to_string(each.event)}
            + (each.op ? " (op " + to_string(each.op) + ')' : "") + ": " + printable(each.waits_for)
            + '\n';
  if (x.next)
    text += "Next:\n" + text_of(*x.next, view);
  if (x.nearest)
    text += "Nearest:\n" + text_of_next(*x.nearest, view);
  if (x.registrations_waiting != 0)
    text += std::to_string(x.registrations_waiting) + " registrations wait.\n";
  return text;
}

std::string text_of(const op_report& x) {
  auto text = "op " + to_string(x.op) + ": " + std::string{to_string(x.state)};
  if (x.state != op_state::unknown)
    text += ", " + std::string{to_string(x.event)};
  if (x.version)
    text += ", version " + std::to_string(x.version.value);
  if (x.code != errc::none)
    text += ", " + std::string{to_string(x.code)};
  if (!x.sentence.empty())
    text += ": " + printable(x.sentence);
  if (x.state == op_state::unknown)
    text += "\nThis is no proof that it won't happen; only a retry with the same op id makes sure.";
  return text + '\n';
}

std::string text_of(const std::vector<transition>& history, const nodes_view& view) {
  std::vector<std::vector<std::string>> rows{
    {"VERSION", "AGE", "EVENT", "NODES", "FROM", "TO", "BY", "WHY", "OP"}};
  for (const auto& each : history) {
    // A batch of registrations may name thousands.
    constexpr std::size_t shown_max = 4;
    auto named = each.nodes;
    const auto more = named.size() > shown_max ? named.size() - shown_max : 0;
    named.resize(named.size() - more);
    rows.push_back({std::to_string(each.version.value), age(each.log_time_ms, view.log_time_ms),
                    std::string{to_string(each.event)},
                    named.empty() ? "-"
                                  : list_text(named, view)
                                      + (more == 0 ? "" : ", " + std::to_string(more) + " more"),
                    each.from, each.to, std::string{to_string(each.by)}, each.why,
                    each.op ? to_string(each.op) : "-"});
  }
  return table_text(rows);
}

std::string text_of(const refusal_log& x, const nodes_view& view) {
  std::vector<std::vector<std::string>> rows{
    {"AGE", "TIMES", "EVENT", "NODE", "BY", "CODE", "SENTENCE"}};
  for (const auto& each : x.records)
    rows.push_back(
      {age(each.log_time_ms, view.log_time_ms), std::to_string(each.times),
       std::string{to_string(each.event)}, each.node ? label_of(view, each.node) : each.who,
       std::string{to_string(each.by)}, std::string{to_string(each.code)}, each.sentence});
  return std::to_string(x.total) + " refused by this leader.\n"
         + (x.records.empty() ? "" : table_text(rows));
}

std::string time_text(std::uint64_t ms) {
  return base::format_utc(static_cast<std::int64_t>(ms / 1'000), "%Y-%m-%d %H:%M:%S UTC");
}

} // namespace quorate::app
