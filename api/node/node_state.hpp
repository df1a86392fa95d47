// The state of the public node: one `node_actor`, its network, and calls that wait.
#pragma once

#include "quorate/node.hpp"
#include "actors/framework/mail.hpp"
#include "actors/node_actor.hpp"
#include "api/exit_reporter.hpp"
#include "api/facade.hpp"
#include "api/system.hpp"
#include "api/user_calls.hpp"
#include "network/network_settings.hpp"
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

/// Those of a node's process. `network`: null if they are only to be checked.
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

  /// If the node has ended by itself, makes a status that says why.
  result<node_status> status();

  /// The answer of the node to one request, or why there is none.
  template <class Reply, class Request>
  result<Reply> request(Request content) {
    if (auto may = api::check_may_block(); !may)
      return may.error();
    const auto actor = handle();
    if (!actor)
      return api::node_stopped_error();
    std::optional<result<Reply>> out;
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
  result<void> stop();
  std::shared_ptr<api::client_handle> open_client();
  const std::shared_ptr<api::sharding_host>& sharding() const noexcept {
    return sharding_;
  }
  std::uint64_t next_seed();
  /// Null once the node was stopped.
  caf::actor handle();

  const node_options& options() const noexcept {
    return options_;
  }
  const std::string& address() const noexcept {
    return address_;
  }
  const std::string& listens_at() const noexcept {
    return listens_at_;
  }
  /// Null: without TLS.
  network::tls_files* tls() const noexcept {
    return network_->tls.get();
  }
  api::system& system() noexcept {
    return system_;
  }
  std::shared_ptr<const std::atomic<term>> current_term() const noexcept {
    return network_->local_term;
  }
  actors::other_protocols& protocols() const noexcept {
    return *network_->protocols;
  }

private:
  client_side::caller_options client_options() const;
  void add_sharding_counters(node_status& report) const;
  /// Called when the node didn't answer: says why it has ended.
  error exit_error() const;

  const node_options options_;
  const std::string address_;
  std::string listens_at_; ///< Set by `start`.
  const std::shared_ptr<const network::network_settings> network_;
  std::mutex mutex_; ///< Guards the next two.
  base::random rng_;
  caf::actor node_; ///< None: it was stopped.
  api::system system_;
  const std::shared_ptr<api::sharding_host> sharding_;
  const std::function<void(notice)> report_;
  const std::shared_ptr<api::exit_reporter> exit_reporter_;
};

} // namespace quorate
