#include "runtime/client/requests.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/kv/validation.hpp"

#include <utility>
#include <variant>

namespace quorate::client_side {

result<void> check_call(const call& request) {
  if (const auto* put = std::get_if<kv::put>(&request))
    return kv::check_write(kv::write{*put});
  if (const auto* erase = std::get_if<kv::erase>(&request))
    return kv::check_write(kv::write{*erase});
  if (const auto* read = std::get_if<kv::read_request>(&request))
    return kv::check_request(kv::request{*read});
  if (const auto* change = std::get_if<kv::change>(&request))
    return kv::check_change(*change);
  if (const auto* run = std::get_if<kv::invocation>(&request))
    return kv::check_invocation(*run);
  if (const auto* of_rights = std::get_if<auth::change>(&request))
    return kv::check_rights_change(*of_rights);
  if (const auto* asked = std::get_if<kv::store_request>(&request))
    return kv::check_request(*asked);
  return {};
}

bool is_write(const call& what) {
  return std::holds_alternative<kv::put>(what) || std::holds_alternative<kv::erase>(what)
         || std::holds_alternative<kv::change>(what) || std::holds_alternative<kv::invocation>(what)
         || std::holds_alternative<auth::change>(what);
}

bool is_local(const call& what) {
  if (const auto* read = std::get_if<kv::read_request>(&what))
    return read->level == kv::consistency::local;
  const auto* asked = std::get_if<kv::store_request>(&what);
  if (asked == nullptr)
    return false;
  if (std::holds_alternative<kv::image_request>(*asked))
    return true; // Nothing older than the question: the node itself sees to that.
  return kv::level_of(*asked) == kv::consistency::local;
}

const std::string& only_node_of(const call& what) {
  static const std::string none;
  const auto* asked = std::get_if<kv::store_request>(&what);
  const auto* image = asked != nullptr ? std::get_if<kv::image_request>(asked) : nullptr;
  return image != nullptr ? image->node : none;
}

request_content write_request_of(const call& what, const write_numbers& as) {
  if (const auto* change = std::get_if<kv::change>(&what))
    return kv::store_request{
      kv::make_change_request(kv::session_change{as.session, as.sequence, as.ack_below, *change})};
  if (const auto* run = std::get_if<kv::invocation>(&what))
    return kv::store_request{kv::procedure_request{as.session, as.sequence, as.ack_below, *run}};
  if (const auto* of_rights = std::get_if<auth::change>(&what))
    return kv::store_request{
      auth::session_change{as.session, as.sequence, as.ack_below, *of_rights}};
  const auto* put = std::get_if<kv::put>(&what);
  auto content = put != nullptr ? kv::write{*put} : kv::write{std::get<kv::erase>(what)};
  return kv::request{kv::make_write_request(
    kv::session_write{as.session, as.sequence, as.ack_below, std::move(content)})};
}

request_content read_request_of(const call& what) {
  if (const auto* read = std::get_if<kv::read_request>(&what))
    return kv::request{*read};
  if (const auto* store = std::get_if<kv::store_request>(&what))
    return *store;
  if (const auto* asked = std::get_if<ops::question>(&what))
    return *asked;
  return std::get<ops::nodes_request>(what);
}

} // namespace quorate::client_side
