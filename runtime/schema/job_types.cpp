#include "runtime/schema/job_types.hpp"

#include "runtime/base/decimal.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/schema/stored_type.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t signature_hash_digits = 12;
constexpr std::string_view signature_alphabet = "0123456789abcdef";

std::string signature_prefix_of(const detail::type_description& message) {
  return 'v' + std::to_string(split_tag(message.tag).version) + '.';
}

std::string_view take_record_line(std::string_view& record) {
  const auto line = record.substr(0, record.find('\n'));
  record.remove_prefix(std::min(line.size() + 1, record.size()));
  return line;
}

// NOLINTNEXTLINE(misc-no-recursion): up to `layout_depth_max`.
void adopt_json_form(layout& local, const layout& sender) {
  if (!sender.names.empty() && local.names != sender.names)
    local.names.push_back(sender.names.back());
  if (local.kind == layout_kind::container)
    local.number = sender.number;
  if (local.kind == layout_kind::string)
    local.detail = sender.detail;
  local.is_absent = false;
  auto& members = local.members;
  if (is_protobuf(local)) { // The sender's schema converts to bytes, which each release can read.
    members = sender.members;
    return;
  }
  for (auto& member : members)
    member.is_absent = true;
  for (std::size_t i = 0; i < sender.members.size(); ++i) {
    const auto& sent = sender.members[i];
    if (sent.kind == layout_kind::enumerator) {
      const auto same = std::find_if(members.begin(), members.end(),
                                     [&sent](const layout& x) { return x.number == sent.number; });
      adopt_json_form(same != members.end() ? *same : members.emplace_back(sent), sent);
    } else if (i < members.size()) {
      adopt_json_form(members[i], sent);
    }
  }
}

result<layout> layout_for_sender(const stored_type& type, std::string_view sent,
                                 const std::string& subject) {
  auto local = type.local_layout();
  if (sent.empty() || sent == type.layout_text())
    return local;
  const auto sender = parse_layout(sent);
  auto merged = sender;
  if (const auto valid = merge_layout(merged, local, layout_user::caller); !valid)
    return make_error(errc::malformed, "The job's " + subject
                                         + " conflicts with the type in this process: "
                                         + valid.error().message + '.');
  adopt_json_form(local, sender);
  return local;
}

/// `rest` is the record after its first line.
result<layout> result_layout_for(const stored_type& reply, std::string_view rest) {
  const auto& tag = reply.description().tag;
  const auto expected = take_record_line(rest);
  if (!expected.empty() && (tag.empty() || split_tag(tag).type != rest))
    return make_error(errc::malformed, "The job was added with another reply type than "
                                         + (tag.empty() ? "void" : describe_tag(tag)) + '.');
  return layout_for_sender(reply, expected, "reply type");
}

} // namespace

std::string job_record_of(const stored_type& message, const stored_type& reply) {
  return message.layout_text() + '\n' + reply.layout_text() + '\n'
         + split_tag(reply.description().tag).type;
}

std::string job_signature_of(const detail::type_description& message, std::string_view record) {
  auto out = signature_prefix_of(message);
  const auto hash = sharding::fnv1a(record);
  for (auto digit = signature_hash_digits; digit-- > 0;)
    out += signature_alphabet[(hash >> (4 * digit)) & 15];
  return out;
}

std::string_view job_signature_in(std::string_view job_name) {
  const auto id = job_name.substr(job_name.rfind('/') + 1);
  const auto dot = id.find('.');
  if (dot == id.npos || id.front() != 'v' || !base::parse_decimal(id.substr(1, dot - 1)))
    return {};
  const auto end = id.find_first_not_of(signature_alphabet, dot + 1);
  return end == dot + 1 + signature_hash_digits && id[end] == '.' ? id.substr(0, end)
                                                                  : std::string_view{};
}

bool is_job_of(const detail::type_description& message, std::string_view job_name) {
  const auto signature = job_signature_in(job_name);
  const auto type = split_tag(message.tag).type;
  const auto schedule = job_name.substr(0, job_name.rfind('@'));
  if (schedule == type && schedule != job_name
      && base::parse_decimal(job_name.substr(schedule.size() + 1)))
    return true;
  return job_name.substr(0, job_name.rfind('/')) == type
         && (signature.empty() || signature.rfind(signature_prefix_of(message), 0) == 0);
}

job_types::job_types(const stored_type& message, const stored_type& reply, std::string_view record)
  : value_layout(layout{}),
    result_layout(layout{}) {
  auto rest = record;
  const auto sent = take_record_line(rest);
  value_layout = layout_for_sender(message, sent, "type");
  result_layout = result_layout_for(reply, rest);
  may_have_result = record.empty() || !take_record_line(rest).empty();
  if (auto checked = message.check_peer(sent); checked && !checked->is_stored_unchanged)
    sender = std::move(*checked);
}

} // namespace quorate::durable
