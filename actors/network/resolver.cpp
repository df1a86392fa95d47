#include "actors/network/resolver.hpp"

#include "actors/framework/mail.hpp"
#include "platform/threads.hpp"
#include "runtime/tls/peer_rules.hpp"

#include <caf/all.hpp>

#include <system_error>
#include <thread>
#include <utility>

namespace quorate::network {

namespace {

template <class Lookup>
std::shared_ptr<pending_dns_lookup> start_lookup(const std::string& address,
                                                 const caf::actor& requester, Lookup lookup) {
  auto slot = std::make_shared<pending_dns_lookup>(requester);
  try {
    platform::start_thread("q.dns", [lookup = std::move(lookup), slot] {
      slot->deliver(lookup());
    }).detach();
  } catch (const std::system_error& failure) {
    slot->deliver(
      {make_error(errc::overloaded, address + ": no thread is available for the DNS lookup: "
                                      + failure.what() + '.')});
  }
  return slot;
}

} // namespace

void pending_dns_lookup::deliver(resolved_address found) {
  const std::lock_guard guard{mutex_};
  if (const auto requester = caf::actor_cast<caf::actor>(requester_))
    actors::anon_send(requester, std::move(found));
}

void pending_dns_lookup::cancel() {
  const std::lock_guard guard{mutex_};
  requester_ = nullptr;
}

std::shared_ptr<pending_dns_lookup> resolve(const std::string& address,
                                            const caf::actor& requester) {
  auto numeric = platform::parse_address(address);
  if (numeric) {
    actors::anon_send(requester, resolved_address{std::move(numeric)});
    return nullptr;
  }
  return start_lookup(address, requester,
                      [address] { return resolved_address{platform::resolve_address(address)}; });
}

std::shared_ptr<pending_dns_lookup> confirm_source(std::vector<std::string> names,
                                                   const std::string& source,
                                                   const caf::actor& requester) {
  return start_lookup(source, requester, [names = std::move(names), source] {
    resolved_address out;
    if (tls::dns_confirms_source(names, source, platform::addresses_of_host,
                                 platform::names_of_address))
      out.addresses = std::vector<platform::socket_address>{};
    return out;
  });
}

} // namespace quorate::network
