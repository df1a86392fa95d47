#include "runtime/durable/callers.hpp"

#include "quorate/durable/context.hpp"
#include "messages/calls.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/durable/records.hpp"

#include <utility>
#include <vector>

namespace quorate::durable {

namespace {

using detail::request_source;

/// The first byte of a `bound_reply`.
constexpr char bound_reply_format = 'C';

struct bound_reply {
  std::string caller;
  shared_bytes reply;
};

template <class Inspector>
inspected<Inspector, bound_reply> inspect(Inspector& f, bound_reply& x) {
  return f.object(x).fields(f.field("caller", x.caller), f.field("reply", x.reply));
}

struct caller_record {
  std::uint8_t source = 0;
  std::string caller{};
  /// Names and values in turn. A native request has no query, and holds its `client` here, under an
  /// empty name.
  std::vector<std::string> query{};
  bool allows_stale = false;
};

template <class Inspector>
inspected<Inspector, caller_record> inspect(Inspector& f, caller_record& x) {
  return f.object(x).fields(f.field("source", x.source), f.field("caller", x.caller),
                            f.field("query", x.query), f.field("allows_stale", x.allows_stale));
}

} // namespace

std::string write_caller_info(const caller_info& x) {
  if (!x.name() && !x.allows_stale && x.client.empty())
    return {};
  caller_record out{static_cast<std::uint8_t>(x.port.source), x.caller, {}, x.allows_stale};
  for (const auto& [name, value] : x.port.query)
    out.query.insert(out.query.end(), {name, value});
  if (!x.client.empty()) {
    out.source = static_cast<std::uint8_t>(request_source::native);
    out.query = {"", x.client};
  }
  return write_record(out);
}

result<caller_info> read_caller_info(std::string_view bytes) {
  if (bytes.empty())
    return caller_info{};
  const bool is_relayed = bytes.front() == calls::relayed_caller_mark;
  auto record = read_record<caller_record>(bytes.substr(is_relayed ? 1 : 0));
  if (!record || record->query.size() % 2 != 0
      || record->source > static_cast<int>(request_source::other_port_without_credentials))
    return make_error(errc::malformed, "The entity's owner can't read who the caller is.");
  if (const auto valid = check_caller(record->caller); !valid)
    return valid.error();
  caller_info out{std::move(record->caller),
                  {static_cast<request_source>(record->source)},
                  is_relayed,
                  record->allows_stale};
  if (out.port.source == request_source::native && record->query.size() == 2
      && record->query[0].empty()) {
    out.client = std::move(record->query[1]);
    return out;
  }
  for (std::size_t index = 0; index < record->query.size(); index += 2)
    out.port.query.emplace_back(std::move(record->query[index]),
                                std::move(record->query[index + 1]));
  return out;
}

/// The owner refuses bytes that can't be read here.
std::string with_client(std::string_view bytes, const std::string& client) {
  auto from = read_caller_info(bytes);
  if (!from)
    return std::string{bytes};
  from->client = client;
  return write_caller_info(*from);
}

/// Replacing another name silently would let all users of a gateway share their stored replies.
result<void> confine_to_client(caller_info& from) {
  if (from.client.empty())
    return {};
  if (!from.caller.empty() && from.caller != from.client)
    return make_error(
      errc::permission_denied,
      "The client '" + from.client
        + "' can't name another caller. Run a gateway as a node with --role worker.");
  from.caller = from.client;
  return {};
}

result<void> check_caller(std::string_view name) {
  if (name.size() > caller_bytes_max)
    return make_error(errc::invalid_argument, "A caller's name is limited to 1,024 bytes.");
  return {};
}

result<void> check_source(request_source source, other_ports accepted) {
  if (source == request_source::native || source == request_source::own_port
      || accepted == other_ports::automatic)
    return {};
  if (accepted == other_ports::none)
    return make_error(errc::permission_denied, "The set accepts requests only at its hosts' ports. "
                                               "See durable_options::accepted_ports.");
  if (source == request_source::other_port_without_credentials)
    return make_error(errc::permission_denied,
                      "The set accepts a request at another service's port "
                      "only if that port has checked its credentials.");
  return {};
}

std::string bind_reply(const caller_name& caller, const shared_bytes& reply) {
  return bound_reply_format + base::encode(bound_reply{caller.value_or(""), reply});
}

result<shared_bytes> reply_for(const caller_name& caller, const shared_bytes& stored) {
  if (stored.empty() || stored.view().front() != bound_reply_format)
    return stored;
  auto bound = base::decode<bound_reply>(stored.view().substr(1));
  if (!bound)
    return bound.error();
  if (caller && *caller != bound->caller && !mutated(mutant::durable_reply_shared))
    return make_error(errc::invalid_argument,
                      "Another caller has already used the idempotency key for this entity.");
  return std::move(bound->reply);
}

} // namespace quorate::durable
