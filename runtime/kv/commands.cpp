#include "runtime/kv/commands.hpp"

#include "runtime/base/codec.hpp"

#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::kv {

namespace {

/// Estimated encoded size of a command and of a transaction operation, excluding keys and values.
constexpr std::size_t command_overhead_bytes = 64;
constexpr std::size_t txn_step_overhead_bytes = 16;

std::size_t estimate_payload_bytes(const put& x) {
  return x.key.size() + x.value.size();
}

std::size_t estimate_payload_bytes(const erase& x) {
  return x.key.size();
}

std::size_t estimate_payload_bytes(const write& x) {
  return std::visit([](const auto& content) { return estimate_payload_bytes(content); }, x);
}

/// Estimates a transaction's encoded size from its puts; the other parts are small.
std::size_t estimate_payload_bytes(const txn& x) {
  std::size_t out = 0;
  for (const auto& block : x.blocks)
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* put = std::get_if<put_step>(&step))
          out += txn_step_overhead_bytes + put->key.size() + put->value.size();
  return out;
}

std::size_t estimate_payload_bytes(const session_write& x) {
  return estimate_payload_bytes(x.content);
}

std::size_t estimate_payload_bytes(const session_change& x) {
  const auto* all = std::get_if<txn>(&x.content);
  return all != nullptr ? estimate_payload_bytes(*all) : 0;
}

std::size_t estimate_payload_bytes(const session_procedure& x) {
  return estimate_payload_bytes(x.writes) + x.output.text.size();
}

/// Encodes a client's command with little spare capacity, because the log retains the buffer.
template <class What>
std::string encode_command(std::uint16_t format, What payload) {
  std::string out;
  out.reserve(command_overhead_bytes + estimate_payload_bytes(payload));
  base::encoder{out}.value(command{format, std::move(payload)});
  return out;
}

/// The format number of commands added after release 0.1.0.
constexpr std::uint16_t command_format_v2 = 2;
/// The format number of commands added after release 0.2.0.
constexpr std::uint16_t command_format_v3 = 3;
/// This leading byte marks an entry that holds a principal, followed by an ordinary encoded
/// command.
constexpr char format_with_principal = 4;
/// The format number of procedure entries that set `replaces_provisional_reply`. Release 0.3.0
/// can't read this format.
constexpr std::uint16_t reply_replacement_format = 5;
/// The format of the job dispatcher's entries; unknown to release 0.3.0.
constexpr std::uint16_t job_dispatch_format = 6;
/// The format of entries that trim the sessions; unknown to release 0.4.0.
constexpr std::uint16_t session_trim_format = 7;
/// The format of lease checkpoints; unknown to release 0.5.0.
constexpr std::uint16_t lease_checkpoint_format = 8;

/// Returns the index of `Content` in `Variant`, which is its tag in the encoding.
template <class Content, class Variant, std::uint8_t At = 0>
constexpr std::uint8_t variant_index_of() {
  if constexpr (std::is_same_v<std::variant_alternative_t<At, Variant>, Content>)
    return At;
  else
    return variant_index_of<Content, Variant, At + 1>();
}

constexpr auto session_write_tag = variant_index_of<session_write, decltype(command::content)>();
constexpr auto session_change_tag = variant_index_of<session_change, decltype(command::content)>();
constexpr auto
  session_procedure_tag = variant_index_of<session_procedure, decltype(command::content)>();
constexpr auto
  auth_change_tag = variant_index_of<auth::session_change, decltype(command::content)>();
constexpr auto txn_variant_index = variant_index_of<txn, change>();
constexpr auto put_step_variant_index = variant_index_of<put_step, txn_step>();

std::uint16_t expected_format_of(const command& decoded) {
  if (decoded.content.index() <= session_write_tag)
    return command{}.format;
  if (std::holds_alternative<dispatch>(decoded.content))
    return job_dispatch_format;
  if (std::holds_alternative<session_trim>(decoded.content))
    return session_trim_format;
  if (std::holds_alternative<lease_checkpoint>(decoded.content))
    return lease_checkpoint_format;
  return decoded.content.index() < session_procedure_tag ? command_format_v2 : command_format_v3;
}

bool has_principal(std::string_view command) {
  return !command.empty() && command.front() == format_with_principal;
}

/// Decodes the principal, and returns the remaining bytes; empty if the principal is malformed.
std::string_view strip_principal(std::string_view command, principal& caller) {
  base::decoder in{command.substr(1)};
  return in.value(caller) ? command.substr(command.size() - in.bytes_left()) : std::string_view{};
}

/// Decodes directly into the return value: moving this large variant twice slows a put by 10 %.
result<command> read_without_principal(const shared_bytes& from) {
  result<command> out{command{}};
  base::decoder in{from};
  auto& found = out.value();
  in.value(found); // `finish` below reports any decoding error.
  if (const auto whole = in.finish(); !whole)
    out = whole.error();
  else if (found.format == reply_replacement_format
           && found.content.index() == session_procedure_tag)
    std::get<session_procedure>(found.content).replaces_provisional_reply = true;
  else if (found.format != expected_format_of(found))
    out = make_error(errc::malformed, "The command has format " + std::to_string(found.format)
                                        + ", which this build doesn't know.");
  return out;
}

} // namespace

write_request make_write_request(session_write payload) {
  return {encode_command(command{}.format, std::move(payload))};
}

change_request make_change_request(session_change payload) {
  return {encode_command(command_format_v2, std::move(payload))};
}

shared_bytes make_housekeeping_entry(housekeeping payload) {
  return base::encode(command{command_format_v2, std::move(payload)});
}

shared_bytes make_procedure_entry(session_procedure payload) {
  const auto format = payload.replaces_provisional_reply ? reply_replacement_format
                                                         : command_format_v3;
  return encode_command(format, std::move(payload));
}

shared_bytes make_auth_entry(auth::session_change payload) {
  return base::encode(command{command_format_v3, std::move(payload)});
}

shared_bytes make_archive_entry(archiving payload) {
  return base::encode(command{command_format_v3, payload});
}

shared_bytes make_job_dispatch_entry(dispatch changes) {
  return base::encode(command{job_dispatch_format, std::move(changes)});
}

shared_bytes make_session_trim_entry(session_trim payload) {
  return base::encode(command{session_trim_format, payload});
}

shared_bytes make_lease_checkpoint_entry(lease_checkpoint payload) {
  return base::encode(command{lease_checkpoint_format, std::move(payload)});
}

shared_bytes prepend_principal(const principal& caller, const shared_bytes& command) {
  constexpr std::size_t numbers_bytes = 16;
  std::string out;
  out.reserve(numbers_bytes + caller.user.size() + command.size());
  out += format_with_principal;
  base::encoder{out}.value(caller);
  out += command.view();
  return out;
}

shared_bytes make_open_session_entry() {
  return base::encode(command{});
}

result<session_write> read_write_request(const write_request& from) {
  auto found = read_without_principal(from.command); // Clients may not supply a principal.
  if (!found)
    return found.error();
  if (auto* content = std::get_if<session_write>(&found->content))
    return std::move(*content);
  return make_error(errc::malformed, "The command isn't a write.");
}

result<session_change> read_change_request(const change_request& from) {
  auto found = read_without_principal(from.command);
  if (!found)
    return found.error();
  if (auto* content = std::get_if<session_change>(&found->content))
    return std::move(*content);
  return make_error(errc::malformed, "The command isn't a change.");
}

/// Decodes `session_write` and `session_change` in the same way, since both start with the session
/// id and sequence number.
std::optional<write_id> write_id_of(const shared_bytes& command) {
  base::decoder in{command.view()};
  auto format = kv::command{}.format;
  std::uint8_t index = 0;
  write_id out;
  const bool named = in.value(format) && in.value(index)
                     && (index == session_write_tag || index == session_change_tag);
  if (named && in.value(out.session) && in.value(out.sequence))
    return out;
  return std::nullopt;
}

lease_id revoked_lease_of(const shared_bytes& command) {
  auto plain = command.view();
  if (principal caller; has_principal(plain))
    plain = strip_principal(plain, caller);
  base::decoder in{plain};
  auto format = kv::command{}.format;
  std::uint8_t index = 0;
  write_id id;
  std::uint64_t ack_below = 0;
  std::uint8_t kind = 0;
  lease_id lease;
  const bool revokes = in.value(format) && in.value(index) && index == session_change_tag
                       && in.value(id.session) && in.value(id.sequence) && in.value(ack_below)
                       && in.value(kind) && kind == variant_index_of<lease_revocation, change>()
                       && in.value(lease);
  return revokes ? lease : lease_id{};
}

bool is_auth_change(const shared_bytes& command) {
  auto bytes = command.view();
  if (principal caller; has_principal(bytes))
    bytes = strip_principal(bytes, caller);
  return bytes.size() >= 2 && bytes[0] == char{command_format_v3}
         && bytes[1] == char{auth_change_tag};
}

std::string_view first_written_key(const shared_bytes& command) {
  auto plain = command.view();
  if (principal caller; has_principal(plain))
    plain = strip_principal(plain, caller);
  base::decoder in{plain};
  auto format = kv::command{}.format;
  std::uint8_t index = 0;
  write_id name;
  std::uint64_t ack_below = 0;
  std::uint8_t kind = 0;
  std::string_view key;
  if (!in.value(format) || !in.value(index) || !in.value(name.session) || !in.value(name.sequence)
      || !in.value(ack_below) || !in.value(kind))
    return {};
  if (index == session_write_tag)
    return in.read_string_view(key) ? key : std::string_view{};
  // Recognize a transaction that starts with an unconditional put, as etcd clients send.
  std::uint64_t blocks = 0;
  std::uint64_t comparisons = 0;
  std::uint64_t steps = 0;
  std::uint8_t step = 0;
  const bool puts = index == session_change_tag && kind == txn_variant_index && in.value(blocks)
                    && in.value(comparisons) && comparisons == 0 && in.value(steps) && steps != 0
                    && in.value(step) && step == put_step_variant_index;
  return puts && in.read_string_view(key) ? key : std::string_view{};
}

result<command> read_command(const shared_bytes& from) {
  principal caller;
  return read_command(from, caller);
}

result<command> read_command(const shared_bytes& from, principal& caller) {
  if (!has_principal(from.view()))
    return read_without_principal(from);
  return read_without_principal(from.share(strip_principal(from.view(), caller)));
}

} // namespace quorate::kv
