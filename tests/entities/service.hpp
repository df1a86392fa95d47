// A test service that hosts entities on an in-process cluster. Each `join` simulates a separate
// process.
#pragma once

#include "quorate/entities.hpp"
#include "quorate/local_cluster.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/mail.hpp"
#include "actors/framework/scheduling.hpp"
#include "tests/entities/messages.hpp"
#include "tests/support/wait_until.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::entity_tests {

using namespace std::chrono_literals;

/// Records the activity of all entities, for the test's assertions.
struct activity_log {
  std::mutex mutex;
  std::map<std::string, int> sums_by_key;        ///< Stands in for persistent state.
  std::map<std::string, int> live_actors_by_key; ///< Live actors per key.
  int peak_actors_per_key = 0;                   ///< Peak number of live actors for a single key.
  int activation_count = 0;

  void on_activated(const std::string& key) {
    const std::lock_guard guard{mutex};
    ++activation_count;
    peak_actors_per_key = std::max(peak_actors_per_key, ++live_actors_by_key[key]);
  }
  void on_stopped(const std::string& key) {
    const std::lock_guard guard{mutex};
    --live_actors_by_key[key];
  }
  int sum_of(const std::string& key) {
    const std::lock_guard guard{mutex};
    return sums_by_key[key];
  }
};

/// Registers one activation in the log for its lifetime.
class activation_guard {
public:
  activation_guard(std::shared_ptr<activity_log> in, std::string key)
    : log_(std::move(in)),
      key_(std::move(key)) {
    log_->on_activated(key_);
  }
  activation_guard(const activation_guard&) = delete;
  activation_guard& operator=(const activation_guard&) = delete;
  ~activation_guard() {
    log_->on_stopped(key_);
  }
  int add(int x) {
    const std::lock_guard guard{log_->mutex};
    return log_->sums_by_key[key_] += x;
  }

private:
  const std::shared_ptr<activity_log> log_;
  const std::string key_;
};

class sum_actor final : public actors::event_actor {
public:
  sum_actor(caf::actor_config& config, entity me, std::shared_ptr<activity_log> in)
    : actors::event_actor(config),
      entity_(std::move(me)),
      activation_(std::make_unique<activation_guard>(std::move(in), entity_.key())) {
    // nop
  }

  void on_exit() override {
    activation_.reset();
  }

protected:
  caf::behavior make_behavior() override {
    return {
      [this](const add_to_sum& x) { return activation_->add(x.summand); },
      [this](const get_sum&) { return activation_->add(0); },
      [this](const add_other_entitys_sum& x) -> caf::result<int> {
        return add_sum_of(x.source_key);
      },
      [this](const simulate_failure& x) -> caf::result<int> {
        if (x.mode == "quit")
          quit();
        if (x.mode == "error")
          return sum_error::too_much;
        make_response_promise(); // Dropped without a reply.
        return caf::delegated<int>{};
      },
    };
  }

private:
  /// Adds another entity's sum. Handles no other message while waiting for it.
  caf::delegated<int> add_sum_of(const std::string& other) {
    const auto promise = std::make_shared<caf::response_promise>(make_response_promise());
    request(entity_.at(other), 600s, get_sum{})
      .await([this, promise](int sum) { promise->deliver(activation_->add(sum)); },
             [promise](const caf::error& failure) { promise->deliver(failure); });
    return {};
  }

  const entity entity_;
  std::unique_ptr<activation_guard> activation_;
};

inline entity_messages all_message_types() {
  return entity_messages{}
    .add<add_to_sum>("add")
    .add<get_sum>("ask_sum")
    .add<add_other_entitys_sum>("add_later")
    .add<simulate_failure>("fail")
    .add_errors<sum_error>("sum_error");
}

/// The reply to a request, or its error.
struct request_outcome {
  int value = -1;
  caf::error failure;
};

class entity_test_service {
public:
  entity_test_service() : host_(configure_two_threads(config_)) {
    // nop
  }

  /// Joins the entity set as a new process.
  entities join(const entities_options& options = {}) {
    const auto keep = [this](const entity& me) -> caf::actor {
      return host_.spawn<sum_actor>(me, activity);
    };
    return join_with_custom_actor("sums", keep, options);
  }
  template <class Actor>
  entities join_with_custom_actor(const std::string& name, const Actor& actor,
                                  entities_options options = {}) {
    options.shards.count = 8;
    auto out = entities::join(cluster_.client(), host_, name, all_message_types(), actor, options);
    if (!out)
      throw std::runtime_error{to_string(out.error())};
    return std::move(*out);
  }

  template <class Message>
  request_outcome request_and_wait(const caf::actor& receiver, Message message) {
    request_outcome out;
    caf::scoped_actor self{host_};
    actors::request(self, receiver, 30s, std::move(message))
      .receive([&](int x) { out.value = x; }, [&](const caf::error& x) { out.failure = x; });
    return out;
  }

  caf::actor_system& host() noexcept {
    return host_;
  }
  client store() {
    return cluster_.client();
  }

  const std::shared_ptr<activity_log> activity = std::make_shared<activity_log>();

private:
  static caf::actor_system_config& configure_two_threads(caf::actor_system_config& x) {
    actors::set_scheduler(x, actors::scheduling::threads, 2);
    return x;
  }
  static local_cluster start_cluster() {
    local_cluster_options options;
    options.nodes = 1;
    options.tick = 10ms;
    options.deadline = 30s;
    auto out = local_cluster::start(options);
    if (!out)
      throw std::runtime_error{to_string(out.error())};
    return std::move(*out);
  }

  caf::actor_system_config config_;
  caf::actor_system host_;
  local_cluster cluster_ = start_cluster();
};

inline std::string numbered_key(int number) {
  return "key/" + std::to_string(number);
}

inline entities_options sender_only_options() {
  entities_options options;
  options.shards.weight = 0;
  return options;
}

/// Waits until each process owns four of the eight shards.
inline bool wait_until_balanced(const entities& a, const entities& b) {
  return wait_until(
    [&] { return a.sharding().owned().size() == 4 && b.sharding().owned().size() == 4; });
}

} // namespace quorate::entity_tests
