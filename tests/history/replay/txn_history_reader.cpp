#include "tests/history/replay/txn_history_reader.hpp"

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace quorate::history {

namespace {

using nlohmann::json;

template <class Enum>
Enum parse_enum(std::initializer_list<std::string_view> names, const json& from) {
  const auto text = from.get<std::string>();
  std::uint8_t i = 0;
  for (const auto word : names) {
    if (word == text)
      return static_cast<Enum>(i);
    ++i;
  }
  throw bad_history{"'" + text + "' is an unknown word"};
}

/// Returns the string, or an empty string for null.
std::string string_or_empty(const json& from) {
  return from.is_null() ? std::string{} : from.get<std::string>();
}

std::int64_t time_or_never(const json& from) {
  return from.is_null() ? never : from.get<std::int64_t>();
}

key_interval interval_of(const json& from) {
  const auto first = from.at(0).get<std::string>();
  if (from.size() == 1)
    return {first, first + '\0'};
  const auto end = from.at(1).get<std::string>();
  return {first, end.empty() ? std::nullopt : std::optional{end}};
}

key_interval single_key_interval(const std::string& key) {
  return {key, key + '\0'};
}

entry entry_of(const json& from) {
  return {from.at(0).get<std::string>(), string_or_empty(from.at(1)),
          from.at(2).get<std::uint64_t>(), from.at(3).get<std::uint64_t>(),
          from.at(4).get<std::uint64_t>()};
}

comparison comparison_of(const json& from) {
  comparison out;
  out.keys = interval_of(from.at("keys"));
  out.field = parse_enum<compare_target>({"value", "version", "created", "modified", "lease"},
                                         from.at("field"));
  out.op = parse_enum<relation>({"equal", "unequal", "less", "greater"}, from.at("how"));
  if (out.field == compare_target::value)
    out.value = from.at("value").get<std::string>();
  else
    out.number = from.at("number").get<std::uint64_t>();
  return out;
}

step step_of(const json& from) {
  step out;
  out.returns_previous = from.value("previous", false);
  out.descending = from.value("descending", false);
  out.keys_only = from.value("keys_only", false);
  out.limit = from.value("limit", std::uint64_t{0});
  if (const auto put = from.find("put"); put != from.end()) {
    out.kind = step_kind::put;
    out.keys = single_key_interval(put->get<std::string>());
    out.value = from.at("value").get<std::string>();
  } else if (const auto erase = from.find("erase"); erase != from.end()) {
    out.kind = step_kind::erase;
    out.keys = interval_of(*erase);
  } else {
    out.keys = interval_of(from.at("range"));
  }
  return out;
}

step_result step_result_of(const json& from) {
  step_result out;
  for (const auto& each : from.at("entries"))
    out.entries.push_back(entry_of(each));
  out.count = from.at("count").get<std::uint64_t>();
  out.has_more = from.at("more").get<bool>();
  return out;
}

void read_txn(request& parsed, const json& from) {
  for (const auto& each : from.at("when"))
    parsed.conditions.push_back(comparison_of(each));
  for (const auto& each : from.at("then"))
    parsed.then.push_back(step_of(each));
  for (const auto& each : from.at("otherwise"))
    parsed.otherwise.push_back(step_of(each));
  if (parsed.result != outcome::ok)
    return;
  parsed.succeeded = from.at("succeeded").get<bool>();
  for (const auto& each : from.at("answers"))
    parsed.results.push_back(step_result_of(each));
  if (parsed.results.size() != parsed.executed_steps().size())
    throw bad_history{"there isn't one answer for each step"};
}

void read_single_key_request(request& parsed, const json& from) {
  parsed.key = from.at("key").get<std::string>();
  if (parsed.kind == request_kind::get) {
    parsed.value = string_or_empty(from.at("value"));
    return;
  }
  const auto pre = parse_enum<condition>({"none", "absent", "matches"}, from.at("pre"));
  if (pre != condition::none)
    parsed.conditions.push_back(
      {single_key_interval(parsed.key),
       compare_target::modified,
       relation::equal,
       pre == condition::absent ? 0 : from.at("expect").get<std::uint64_t>(),
       {}});
  step todo;
  todo.kind = parsed.kind == request_kind::put ? step_kind::put : step_kind::erase;
  todo.keys = single_key_interval(parsed.key);
  todo.value = parsed.kind == request_kind::put ? from.at("value").get<std::string>()
                                                : std::string{};
  parsed.then.push_back(std::move(todo));
}

request request_of(const std::string& op, const json& from) {
  request out;
  out.client = from.at("client").get<std::uint32_t>();
  out.call_time = from.at("call").get<std::int64_t>();
  out.return_time = time_or_never(from.at("return"));
  out.revision = from.at("revision").get<std::uint64_t>();
  out.result = parse_enum<outcome>({"ok", "precondition_failed", "rejected", "unknown"},
                                   from.at("outcome"));
  if ((out.return_time == never) != (out.result == outcome::unknown)
      || out.return_time < out.call_time)
    throw bad_history{"its outcome and its times contradict each other"};
  if (op == "txn" || op == "range") {
    read_txn(out, from);
  } else {
    out.kind = parse_enum<request_kind>({"get", "put", "erase"}, from.at("op"));
    read_single_key_request(out, from);
  }
  return out;
}

watch_notification notification_of(const json& from) {
  watch_notification out;
  out.revision = from.at("revision").get<std::uint64_t>();
  out.received_at = from.at("at").get<std::int64_t>();
  const auto events = from.find("events");
  if (events == from.end())
    return out;
  for (const auto& each : *events) {
    if (each.size() == 1)
      out.events.push_back({true, {each.at(0).get<std::string>(), {}, 0, 0, 0}});
    else
      out.events.push_back({false, entry_of(each)});
  }
  return out;
}

class txn_history_parser {
public:
  void parse_line(const std::string& text, std::uint32_t line) {
    const auto from = json::parse(text);
    const auto op = from.at("op").get<std::string>();
    if (const auto number = from.find("watch"); number != from.end())
      return add_watch_line(op, number->get<std::uint32_t>(), from, line);
    parsed_history.requests.push_back(request_of(op, from));
    auto& x = parsed_history.requests.back();
    x.line_number = line;
    for (const auto* steps : {&x.then, &x.otherwise})
      for (const auto& each : *steps)
        if (each.kind == step_kind::put)
          if (const auto [first, fresh] = line_by_value_.try_emplace(each.value, line); !fresh)
            throw bad_history{"its value was put in line " + std::to_string(first->second)
                              + " already"};
  }

  txn_history parsed_history;

private:
  void add_watch_line(const std::string& op, std::uint32_t number, const json& from,
                      std::uint32_t line) {
    if (op == "watch") {
      watch fresh;
      fresh.keys = interval_of(from.at("keys"));
      fresh.call_time = from.at("call").get<std::int64_t>();
      fresh.return_time = from.at("return").get<std::int64_t>();
      fresh.start_revision = from.at("revision").get<std::uint64_t>();
      fresh.line_number = line;
      if (!watch_indexes_.emplace(number, parsed_history.watches.size()).second)
        throw bad_history{"there is another watch of that number"};
      parsed_history.watches.push_back(std::move(fresh));
      return;
    }
    const auto position = watch_indexes_.find(number);
    if (position == watch_indexes_.end())
      throw bad_history{"that watch hasn't begun"};
    auto& target = parsed_history.watches[position->second];
    if (op == "end") {
      target.target_revision = from.at("revision").get<std::uint64_t>();
    } else if (op == "told" || op == "compacted") {
      target.notifications.push_back(notification_of(from));
      target.notifications.back().line_number = line;
      if (target.notifications.back().events.empty() == (op == "told"))
        throw bad_history{"exactly what is told has events"};
    } else {
      throw bad_history{"'" + op + "' is an unknown word"};
    }
  }

  std::unordered_map<std::string, std::uint32_t> line_by_value_;
  std::unordered_map<std::uint32_t, std::size_t> watch_indexes_;
};

} // namespace

bool has_transactions(std::istream& in) {
  for (std::string text; std::getline(in, text);)
    if (text.find(R"("then":)") != std::string::npos
        || text.find(R"("watch":)") != std::string::npos)
      return true;
  return false;
}

txn_history read_txn_history(std::istream& in) {
  txn_history_parser parser;
  std::string text;
  for (std::uint32_t line = 1; std::getline(in, text); ++line) {
    const auto fail = [line](const char* why) {
      throw bad_history{"line " + std::to_string(line) + ": " + why};
    };
    try {
      parser.parse_line(text, line);
    } catch (const bad_history& wrong) {
      fail(wrong.what());
    } catch (const json::exception& wrong) {
      fail(wrong.what());
    }
  }
  if (in.bad())
    throw bad_history{"the file cannot be read to its end"};
  return std::move(parser.parsed_history);
}

} // namespace quorate::history
