#include "runtime/client/requests.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/kv/validation.hpp"

#include <utility>
#include <variant>

namespace quorate::client_side {

result<void> validate_client_request(const client_request& request) {
  if (const auto* put = std::get_if<kv::put>(&request))
    return kv::check_write(kv::write{*put});
  if (const auto* erase = std::get_if<kv::erase>(&request))
    return kv::check_write(kv::write{*erase});
  if (const auto* read = std::get_if<kv::read_request>(&request))
    return kv::check_request(kv::request{*read});
  if (const auto* change = std::get_if<kv::change>(&request))
    return kv::check_change(*change);
  if (const auto* run = std::get_if<kv::procedure_invocation>(&request))
    return kv::check_procedure_invocation(*run);
  if (const auto* auth_change = std::get_if<auth::change>(&request))
    return kv::check_auth_change(*auth_change);
  if (const auto* asked = std::get_if<kv::store_request>(&request))
    return kv::check_request(*asked);
  return {};
}

bool is_write(const client_request& request) {
  return std::holds_alternative<kv::put>(request) || std::holds_alternative<kv::erase>(request)
         || std::holds_alternative<kv::change>(request)
         || std::holds_alternative<kv::procedure_invocation>(request)
         || std::holds_alternative<auth::change>(request);
}

bool may_any_replica_serve(const client_request& request) {
  if (const auto* read = std::get_if<kv::read_request>(&request))
    return read->level == kv::consistency::local;
  const auto* store = std::get_if<kv::store_request>(&request);
  if (store == nullptr)
    return false;
  if (std::holds_alternative<kv::image_request>(*store))
    return true; // The replica itself ensures that its snapshot image is up to date.
  return kv::consistency_of(*store) == kv::consistency::local;
}

const std::string& required_node_of(const client_request& request) {
  static const std::string none;
  const auto* asked = std::get_if<kv::store_request>(&request);
  const auto* image = asked != nullptr ? std::get_if<kv::image_request>(asked) : nullptr;
  return image != nullptr ? image->node_address : none;
}

request_content to_wire_write_request(const client_request& request,
                                      const session_position& position) {
  if (const auto* change = std::get_if<kv::change>(&request))
    return kv::store_request{kv::make_change_request(kv::session_change{
      position.session, position.sequence, position.first_unacked_sequence, *change})};
  if (const auto* run = std::get_if<kv::procedure_invocation>(&request))
    return kv::store_request{kv::procedure_request{position.session, position.sequence,
                                                   position.first_unacked_sequence, *run}};
  if (const auto* auth_change = std::get_if<auth::change>(&request))
    return kv::store_request{auth::session_change{position.session, position.sequence,
                                                  position.first_unacked_sequence, *auth_change}};
  const auto* put = std::get_if<kv::put>(&request);
  auto content = put != nullptr ? kv::write{*put} : kv::write{std::get<kv::erase>(request)};
  return kv::request{kv::make_write_request(kv::session_write{
    position.session, position.sequence, position.first_unacked_sequence, std::move(content)})};
}

raft::read_witness* witness_in(client_request& request) {
  if (auto* read = std::get_if<kv::read_request>(&request))
    return &read->witness;
  auto* store = std::get_if<kv::store_request>(&request);
  return store != nullptr ? kv::witness_in(*store) : nullptr;
}

request_content to_wire_read_request(const client_request& request) {
  if (const auto* read = std::get_if<kv::read_request>(&request))
    return kv::request{*read};
  if (const auto* store = std::get_if<kv::store_request>(&request))
    return *store;
  if (const auto* asked = std::get_if<ops::question>(&request))
    return *asked;
  return std::get<ops::nodes_request>(request);
}

} // namespace quorate::client_side
