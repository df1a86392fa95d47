#include "actors/durable/items.hpp"

#include "actors/durable/row_key_json.hpp"
#include "runtime/durable/listed_items.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/durable/row_set.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <ranges>

namespace quorate::api {

namespace {

/// Returns a state, a row or an unreadable record, as a single delivery of its raw bytes.
durable::reminder_list deliveries_in(durable::folder kind, const shared_bytes& value) {
  const auto raw = durable::plain_delivery(value);
  if (kind == durable::folder::state || kind == durable::folder::rows)
    return {raw};
  if (kind == durable::folder::reminders)
    return durable::read_entity_record(value.view())
      .value_or(durable::entity_record{{raw}})
      .reminders;
  return {durable::read_delivery(value)};
}

std::string note_of(const kv::envelope& x) {
  const auto from = " from " + x.sender_set + '/' + x.sender;
  switch (x.kind) {
  case kv::envelope_kind::question:
    return "question" + from;
  case kv::envelope_kind::entity_reply:
  case kv::envelope_kind::job_reply:
    return (x.code == 0 ? "reply" : std::string{to_string(static_cast<errc>(x.code))}) + from;
  case kv::envelope_kind::periodic_reminder:
    return "every " + std::to_string(x.period_ms) + " ms";
  case kv::envelope_kind::cron_reminder:
    return x.subject;
  case kv::envelope_kind::withdrawal:
    return "withdraws a waiting question";
  case kv::envelope_kind::expiry:
    return "erases the entity";
  default:
    return x.sender.empty() ? "" : "message" + from;
  }
}

/// `row_key` lacks the entity's prefix.
void locate_row(durable_item& item, std::string_view row_key) {
  const auto [table, encoded_key] = durable::split_row_key(row_key);
  item.table = table;
  item.row_key = row_key_to_json(encoded_key, durable::json_form::inspection).value_or("null");
}

std::vector<durable_item> questions_in(
  const std::vector<kv::record>& records, const durable::set_keys& keys,
  const std::function<std::string(const std::string&)>& resolved) {
  std::vector<durable_item> out;
  std::map<std::string, durable::asker_record> askers;
  for (const auto& record : records) {
    const auto entity = keys.entity_of(durable::folder::open, record.key).value_or("");
    const auto id = kv::unescape_name(durable::id_in(record.key)).value_or("");
    if (id.empty()) {
      askers[entity] = durable::read_record<durable::asker_record>(record.value.view())
                         .value_or(durable::asker_record{});
      continue;
    }
    if (durable::read_deferred_reply(record.value.view()))
      continue;
    const auto x = durable::read_question(record.value.view()).value_or(durable::question_record{});
    const bool is_open = askers.count(entity) != 0 && askers[entity].awaits(x);
    const auto type = durable::split_tag(x.tag);
    const auto json = [&](durable::json_form form) {
      return durable::value_as_json(resolved(x.layout), x.message.view(), form).value_or("");
    };
    const auto note = (x.name.empty() ? "" : "named " + x.name + ", ")
                      + (is_open       ? "open, "
                         : x.is_closed ? "closed, "
                                       : "asker erased, ")
                      + (x.is_job ? "awaits the job " : "awaits ") + x.receiver_set
                      + (x.is_job ? ' ' : '/') + x.receiver
                      + (is_open && !x.reply_id.empty() ? ", for a deferred reply" : "");
    out.push_back({entity,
                   type.type,
                   type.version,
                   std::string{durable::split_tag(x.message.view()).fields},
                   json(durable::json_form::inspection),
                   {},
                   is_open ? x.timeout_ms : 0,
                   0,
                   {},
                   id,
                   note,
                   json(durable::json_form::api),
                   json(durable::json_form::display)});
    out.back().receiver_set = x.receiver_set;
    out.back().receiver = x.receiver;
    out.back().awaits_job = x.is_job;
    out.back().since_ms = x.asked_ms();
  }
  return out;
}

/// Sorts each entity's parked questions by their age, because they run in that order.
std::vector<std::reference_wrapper<const kv::record>> in_order_of_waiting(
  const std::vector<kv::record>& records, const durable::set_keys& keys, durable::folder listed) {
  std::vector<std::reference_wrapper<const kv::record>> out{records.begin(), records.end()};
  if (listed != durable::folder::inbox)
    return out;
  const auto is_question = [](const kv::record& x) {
    return durable::is_parked(x.key) && !durable::is_erasure_notice(x.key);
  };
  const auto wait_together = [&](const kv::record& a, const kv::record& b) {
    return is_question(a) && is_question(b)
           && keys.entity_of(listed, a.key) == keys.entity_of(listed, b.key);
  };
  for (auto line : out | std::views::chunk_by(wait_together))
    std::ranges::stable_sort(line, {}, [](const kv::record& x) {
      return durable::read_delivery(x.value).open().period_ms;
    });
  return out;
}

} // namespace

durable::folder folder_of(durable_item_kind kind) noexcept {
  using durable::folder;
  return kind == durable_item_kind::state      ? folder::state
         : kind == durable_item_kind::reminder ? folder::reminders
         : kind == durable_item_kind::message  ? folder::inbox
         : kind == durable_item_kind::question ? folder::open
         : kind == durable_item_kind::row      ? folder::rows
                                               : folder::dead;
}

std::vector<durable_item> items_in(const std::vector<kv::record>& records,
                                   const durable::set_keys& keys, durable::folder listed,
                                   const std::function<std::string(std::string_view)>& layout_of,
                                   const std::function<std::string(std::string_view)>& resolve) {
  const auto resolved = [&resolve](const std::string& layout) {
    return resolve && durable::is_layout_reference(layout) ? resolve(layout) : layout;
  };
  if (listed == durable::folder::open)
    return questions_in(records, keys, resolved);
  std::vector<durable_item> out;
  for (const kv::record& record : in_order_of_waiting(records, keys, listed)) {
    const auto entity_key = keys.entity_of(listed, record.key);
    if (!entity_key)
      continue;
    const bool has_id = listed == durable::folder::inbox || listed == durable::folder::dead;
    for (const auto& each : deliveries_in(listed, record.value)) {
      const auto opened = each.open();
      const bool is_internal = opened.kind == kv::envelope_kind::expiry
                               || opened.kind == kv::envelope_kind::withdrawal;
      const auto bytes = is_internal ? std::string_view{} : opened.content.view();
      const bool has_tag = !opened.subject.empty()
                           && opened.kind != kv::envelope_kind::cron_reminder;
      const bool is_text = opened.code != 0 || opened.kind == kv::envelope_kind::job_reply;
      const auto type = durable::split_tag(has_tag ? opened.subject : bytes);
      const auto layout = is_text                 ? ""
                          : opened.layout.empty() ? layout_of(bytes)
                                                  : resolved(opened.layout);
      const auto* internal_type = opened.kind == kv::envelope_kind::expiry ? "_expiry"
                                                                           : "_withdrawal";
      const auto json = [&](durable::json_form form) {
        return is_internal ? "{}" : durable::value_as_json(layout, bytes, form).value_or("");
      };
      out.push_back({*entity_key, is_internal ? internal_type : type.type, type.version,
                     std::string{is_text ? bytes : durable::split_tag(bytes).fields},
                     json(durable::json_form::inspection), each.reminder,
                     each.is_held() ? 0 : each.due_ms, each.attempts, each.cause,
                     std::string{has_id ? durable::id_in(record.key) : ""}, note_of(opened),
                     json(durable::json_form::api), json(durable::json_form::display),
                     opened.is_answered()});
      if (has_id && each.reminder.empty()) {
        out.back().since_ms = opened.period_ms;
        out.back().trace_id = trace_id_of(parse_traceparent(opened.traceparent));
      }
      if (listed == durable::folder::inbox && durable::is_erasure_notice(record.key))
        out.back().note = "ends the waits of the erased entity";
      else if (listed == durable::folder::inbox && durable::is_parked(record.key))
        out.back().note += ", waits for a change";
      else if (each.is_held())
        out.back().note += std::string{out.back().note.empty() ? "" : ", "}
                           + "held until an operator retries or removes it";
      if (listed == durable::folder::rows)
        locate_row(out.back(), std::string_view{record.key}.substr(
                                 std::min(record.key.size(), keys.rows(*entity_key).size())));
      else if (listed != durable::folder::state)
        out.back().stamp = has_id ? durable::stamp_of(record) : durable::stamp_of(each);
    }
  }
  return out;
}

} // namespace quorate::api
