#include "tests/apps/command_cluster.hpp"

#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/sql/memory_items.hpp"
#include "apps/quorate/command/command.hpp"
#include "tests/support/json_schema.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <mutex>
#include <sstream>
#include <thread>

namespace quorate::app {

namespace {

constexpr std::chrono::seconds patience{60};
constexpr std::array names{"alpha", "beta", "gamma", "delta", "epsilon"};

/// A node's address in a cluster of one process is its name.
class local_access : public cluster_access {
public:
  explicit local_access(local_cluster& cluster) : cluster_(cluster) {
    // nop
  }

  quorate::client client() override {
    return cluster_.client();
  }
  quorate::membership_client membership() override {
    return cluster_.membership();
  }
  result<node_status> status(const std::string& address) override {
    const auto running = cluster_.running();
    if (running.empty())
      return make_error(errc::unreachable);
    auto said = cluster_.status(address.empty() ? running.front() : address);
    if (!said && said.error().code == errc::unknown_node)
      return make_error(errc::unreachable);
    return said;
  }
  result<membership_change> provision(const std::string& address, const membership_policy&,
                                      bool) override {
    return cluster_.provision(address);
  }

private:
  local_cluster& cluster_;
};

bool asked_for_json(const std::vector<std::string>& words) {
  return std::find(words.begin(), words.end(), "--json") != words.end();
}

} // namespace

nlohmann::json outcome::object() const {
  return nlohmann::json::parse(out, nullptr, false);
}

std::vector<nlohmann::json> outcome::objects() const {
  std::vector<nlohmann::json> all;
  std::istringstream lines{out};
  for (std::string line; std::getline(lines, line);)
    all.push_back(nlohmann::json::parse(line, nullptr, false));
  return all;
}

std::ostream& operator<<(std::ostream& out, const outcome& x) {
  return out << "exit " << x.code << "\n-- out:\n" << x.out << "-- err:\n" << x.err;
}

/// `quorate::testing::memory_database` would hide GoogleTest's namespace in this program.
std::shared_ptr<entity_database> make_database() {
  struct single_set final : entity_database {
    result<durable::sql::item_reply> execute(const std::string&,
                                             const durable::sql::item_request& request) override {
      const std::lock_guard guard{mutex};
      return items.execute(request, 0);
    }
    result<std::vector<std::string>> list_sets() override {
      return std::vector<std::string>{};
    }

    std::mutex mutex;
    durable::sql::memory_items items;
  };
  return std::make_shared<single_set>();
}

outcome command_line::run(const std::vector<std::string>& words, const std::string& input) {
  std::istringstream in{input};
  std::ostringstream out;
  std::ostringstream err;
  const auto look_up = [this](const std::string& name) {
    const auto found = environment.find(name);
    return found == environment.end() ? std::nullopt : std::optional{found->second};
  };
  outcome x;
  const auto open = [this](const std::string&) {
    return result<std::shared_ptr<entity_database>>{database};
  };
  x.code = run_command(words, {in, out, err, look_up, connect, table, open});
  x.out = out.str();
  x.err = err.str();
  if (asked_for_json(words)) {
    const auto objects = x.objects();
    for (const auto& each : objects) {
      EXPECT_TRUE(each.is_object()) << x;
      for (const auto& wrong : violations(each, "docs/schemas"))
        ADD_FAILURE() << wrong << '\n' << x;
    }
    // Only a watch and a worker tell one thing after the other. What ends a verb says how it ends.
    const auto schema = objects.empty() ? "" : objects.front().value("schema", "");
    const bool follows = schema == "cli-kv-event/1" || schema == "cli-queue-attempt/1";
    EXPECT_TRUE(objects.size() == 1 || follows) << x;
    if (!follows) {
      EXPECT_EQ(x.object().value("exit", -1), x.code) << x;
    }
  }
  return x;
}

command_cluster::command_cluster(std::size_t count, const cluster_shape& shape) {
  local_cluster_options options;
  options.nodes = 0;
  options.bootstrap = false;
  options.deadline = shape.deadline;
  options.election_ticks = shape.election_ticks;
  options.procedures = shape.procedures;
  auto started = local_cluster::start(options);
  if (!started) {
    ADD_FAILURE() << to_string(started.error());
    return;
  }
  cluster_ = std::make_unique<local_cluster>(std::move(*started));
  connect = [this](const remote_options&) -> result<std::unique_ptr<cluster_access>> {
    return std::unique_ptr<cluster_access>{std::make_unique<local_access>(*cluster_)};
  };
  for (std::size_t i = 0; i < count; ++i) {
    start(names.at(i));
    if (!shape.found)
      continue;
    if (i == 0) {
      const auto founded = run({"bootstrap", "alpha"});
      EXPECT_EQ(founded.code, exit_ok) << founded;
    }
    // One after the other, so that ids are in the order of the names, and the first are members.
    EXPECT_TRUE(cluster_->wait_until_joined({names.at(i)}, patience));
    EXPECT_TRUE(cluster_->wait_for_members(std::min<std::size_t>(i + 1, 3), patience));
  }
}

std::string command_cluster::start(const std::string& name, bool parked) {
  local_node_options options;
  options.name = name;
  options.parked = parked;
  const auto started = cluster_->start_node(options);
  EXPECT_TRUE(started) << to_string(started.error());
  return name;
}

node_row command_cluster::row(const std::string& name) {
  const auto view = cluster_->membership().nodes();
  if (view)
    for (const auto& each : view->rows)
      if (each.record.name == name)
        return each;
  return {};
}

bool command_cluster::wait_for(const std::string& name, node_state state, node_role role) {
  return wait_until([&] {
    const auto found = row(name);
    return found.record.id && found.record.state == state && found.role == role;
  });
}

std::string command_cluster::leader() {
  const auto view = cluster_->membership().nodes();
  if (view)
    for (const auto& each : view->rows)
      if (each.record.id == view->leader)
        return each.record.name;
  return {};
}

} // namespace quorate::app
