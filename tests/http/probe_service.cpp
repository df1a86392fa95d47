// A service whose set, hook and reach are options. Its handlers report what they have received.
#include "examples/patterns/filtered_stream.hpp"
#include "examples/patterns/incoming_webhooks.hpp"

#include <quorate/application.hpp>

#include <chrono>
#include <filesystem>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <thread>

namespace {

using quorate::errc;
using quorate::result;
using quorate::service::durable_service;
using quorate::service::entity_request;

struct probe {
  std::uint64_t count = 0;
  QUORATE_SCHEMA("probe", 1, count)
};
using entity = quorate::durable_entity<probe>;

struct visit {
  using reply = std::string; ///< The caller, and the new count.
  QUORATE_SCHEMA("visit", 1)
};
struct await_visit {
  using reply = std::string; ///< The caller.
  QUORATE_SCHEMA("await_visit", 1)
};

struct area {
  int width = 0;
  QUORATE_SCHEMA("area", 1, width)
};
enum class order { oldest, newest };
struct seen;
/// Has one event for each visit.
struct follow {
  using reply = quorate::event_list<seen>;
  std::uint64_t cursor = 0;
  std::string topic = "all";
  int limit = 10;
  bool is_live = false;
  std::optional<double> ratio{};
  std::vector<std::string> tags{};
  order first{};
  quorate::timestamp since{};
  area within{};
  QUORATE_SCHEMA("follow", 1, cursor, topic, limit, is_live, ratio, tags, first, since, within)
};
struct seen {
  std::string caller{};
  follow request{};
  QUORATE_SCHEMA("seen", 1, caller, request)
};

result<follow::reply> on_follow(const entity& self, const follow& request) {
  if (request.cursor >= self->count)
    return self.wait();
  if (request.topic == "broken")
    throw std::runtime_error{"broken"};
  return follow::reply{{request.cursor + 1, seen{self.caller(), request}}};
}

quorate::durable_behavior<probe> probe_behavior() {
  return quorate::durable_behavior<probe>{}
    .on<visit>([](entity& self, const visit&) {
      return self.caller() + '#' + std::to_string(++self->count);
    })
    .on_read<await_visit>([](const entity& self, const await_visit&) -> result<std::string> {
      if (self->count == 0)
        return self.wait();
      return self.caller();
    })
    .stream<follow>(on_follow)
    .expose<visit, await_visit>();
}

/// The token is the name. While the file `unreachable`, `throws` or `revoked` exists, the hook
/// fails, and while the file `hangs` exists, it hangs.
result<std::string> name_in(const entity_request& request) {
  while (std::filesystem::exists("hangs"))
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  if (std::filesystem::exists("throws"))
    throw std::runtime_error{"throws"};
  if (std::filesystem::exists("unreachable"))
    return quorate::make_error(errc::unreachable);
  auto token = request.parameter("token").append(request.cookie("token"));
  if (token.append(request.header("X-Token")).empty() || std::filesystem::exists("revoked"))
    return quorate::make_error(errc::invalid_token);
  return token == "anonymous" ? std::string{} : token;
}

result<void> add_hook(const std::string& kind, durable_service& service) {
  if (kind == "authorize")
    service.authorize([](const entity_request& x) {
      const auto name = name_in(x);
      return name ? result<void>{} : name.error();
    });
  if (kind == "authenticate")
    service.authenticate(name_in).authorize([](const entity_request& x) {
      return x.caller == "banned" ? quorate::refuse("banned") : result<void>{};
    });
  if (kind == "webhook")
    service.host(incoming_webhooks::hooks, incoming_webhooks::behavior())
      .authenticate([](const auto& x) {
        return incoming_webhooks::verify(
          {"whsec_dGhlIHByb3ZpZGVyJ3Mgc2VjcmV0IGtleSE=", "GitHub's secret"}, x);
      });
  return {};
}

result<void> add_channels(const std::string& value, durable_service& service) {
  if (value == "on")
    service.host(filtered_stream::channels, filtered_stream::behavior());
  return {};
}

} // namespace

int main(int argc, char** argv) {
  std::string name;
  const auto host = [&name](const std::string& accepted, durable_service& service) {
    quorate::durable_options options;
    options.shards.count = 2;
    options.accepted_ports = accepted == "none" ? quorate::other_ports::none
                             : accepted == "with_credentials"
                               ? quorate::other_ports::with_credentials
                               : quorate::other_ports::automatic;
    service.host(quorate::entity_set<probe>{name}, probe_behavior(), options);
    return result<void>{};
  };
  const auto serve = [](const std::string& names, durable_service& service) {
    std::istringstream list{names == "unnamed" ? "" : names};
    for (std::string each; std::getline(list, each, ',');)
      service.serve_sets(each);
    return result<void>{};
  };
  return durable_service{}
    .option({"set", "probes", "The hosted set.", false}, name)
    .configure({"accepts", "automatic", "The other ports that the set accepts."}, host)
    .configure({"serves", "unnamed", "The served sets."}, serve)
    .configure({"channels", "off", "Whether to host the filtered stream."}, add_channels)
    .configure({"hook", "none", "authorize, authenticate or webhook."}, add_hook)
    .run(argc, argv);
}
