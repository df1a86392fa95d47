// The state of the public node: its `node_actor`, its network, and blocking requests to the actor.
#pragma once

#include "quorate/node.hpp"
#include "actors/framework/foreign_actors.hpp"
#include "actors/framework/mail.hpp"
#include "actors/network/network_settings.hpp"
#include "actors/node/exit_reporter.hpp"
#include "actors/node/node_actor.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/system.hpp"
#include "runtime/base/random.hpp"

#include <caf/all.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace quorate {

namespace api {

inline error node_stopped_error() {
  return make_error(errc::shutting_down, "The node has stopped.");
}

/// Returns the system options for a node. `network` may be null if the result is only passed to
/// `check_startup_resources`.
system_options system_options_of(const node_options& from,
                                 std::shared_ptr<const network::network_settings> network);

} // namespace api

/// Thread safety: all methods but `start` may be called from any thread.
class node::state {
public:
  state(node_options options, std::string address, std::shared_ptr<actors::local_hello> self,
        std::shared_ptr<network::tls_files> tls, caf::actor_system* host);
  ~state();

  void start(actors::disk storage, int socket);

  /// Returns the node's status. After an unexpected exit, the status contains the cause.
  result<node_status> status();

  /// Sends a request to the node's actor and waits for the reply.
  template <class Reply, class Request>
  result<Reply> request(Request content) {
    if (auto may = api::check_may_block(); !may)
      return may.error();
    const auto actor = actor_handle();
    if (!actor)
      return api::node_stopped_error();
    std::optional<result<Reply>> out;
    const actors::logger_reference_guard scope;
    caf::scoped_actor self{system_.caf()};
    actors::request(self, actor, options_.deadline, std::move(content))
      .receive([&](Reply& reply) { out = std::move(reply); },
               [&](const caf::error& reason) {
                 if (reason == caf::sec::request_timeout)
                   out = make_error(errc::deadline_exceeded);
               });
    return out ? std::move(*out) : exit_error();
  }

  result<void> wait_until_joined(std::chrono::milliseconds timeout);
  result<void> stop(std::optional<std::chrono::milliseconds> job_timeout);
  std::shared_ptr<api::client_handle> open_client();
  const std::shared_ptr<api::sharding_host>& sharding() const noexcept {
    return sharding_host_;
  }
  std::uint64_t next_seed();
  /// Returns the node's actor, or null after `stop`.
  caf::actor actor_handle();

  const node_options& options() const noexcept {
    return options_;
  }
  const std::string& address() const noexcept {
    return address_;
  }
  const std::string& listen_address() const noexcept {
    return listen_address_;
  }
  /// Returns null without TLS.
  network::tls_files* tls() const noexcept {
    return network_settings_->tls.get();
  }
  const std::shared_ptr<network::port_certificates>& certificates() const noexcept {
    return network_settings_->certificates;
  }
  api::disk_space_log& disk_log() const noexcept {
    return *disk_log_;
  }
  api::system& system() noexcept {
    return system_;
  }
  std::shared_ptr<const std::atomic<term>> current_term() const noexcept {
    return network_settings_->local_term;
  }
  actors::served_protocol_registry& protocols() const noexcept {
    return *network_settings_->protocols;
  }

private:
  client_side::caller_options client_options() const;
  void add_sharding_counters(node_status& report) const;
  /// Returns why the node exited. Called when a request got no reply.
  error exit_error() const;

  const node_options options_;
  const std::string address_;
  std::string listen_address_; ///< Set by `start`.
  const std::shared_ptr<const network::network_settings> network_settings_;
  std::mutex mutex_; ///< Guards `rng_` and `node_`.
  base::random rng_;
  caf::actor node_; ///< Null after `stop`.
  api::system system_;
  const std::shared_ptr<api::sharding_host> sharding_host_;
  const std::function<void(notice)> report_notice_;
  const std::shared_ptr<api::disk_space_log> disk_log_ = std::make_shared<api::disk_space_log>();
  const std::shared_ptr<api::exit_reporter> exit_reporter_;
};

} // namespace quorate
