// Tests the errors and notices that an embedder gets when nodes start, join or halt.
#include "quorate/internal/node_health.hpp"
#include "tests/embed/program.hpp"

#include <algorithm>
#include <array>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

/// Collects a node's notices from any thread.
class notice_recorder {
public:
  std::function<void(const notice&)> callback() {
    return [this](const notice& x) {
      const std::lock_guard guard{mutex_};
      notices_.push_back(x);
    };
  }
  std::optional<notice> first_of_kind(notice_kind kind) {
    const std::lock_guard guard{mutex_};
    const auto found = std::find_if(notices_.begin(), notices_.end(),
                                    [kind](const notice& x) { return x.kind == kind; });
    return found != notices_.end() ? std::optional{*found} : std::nullopt;
  }

private:
  std::mutex mutex_;
  std::vector<notice> notices_;
};

/// Checks that the node starts, and that every call immediately fails with the halt reason.
void expect_halted(const node_options& options, errc reason) {
  notice_recorder notices;
  auto with_recorder = options;
  with_recorder.on_notice = notices.callback();
  with_recorder.deadline = 1h;
  auto n = unwrap(node::start(with_recorder));
  EXPECT(measure_duration([&] {
           EXPECT(fails_with(n.provision(), reason));
           EXPECT(fails_with(n.wait_until_joined(1h), reason));
           EXPECT(unwrap(n.status()).halted.code == reason);
         })
         < 1min);
  EXPECT(wait_until([&] { return notices.first_of_kind(notice_kind::halted).has_value(); }));
  EXPECT(notices.first_of_kind(notice_kind::halted)->why.code == reason);
}

void nodes_report_halt_reason() {
  const directory dir;
  auto options = fast_node_options("n1", dir.path() + "/data");
  {
    auto n = start_single_node(options);
    expect_halted(options, errc::storage_locked);
    EXPECT(n.stop());
  }
  auto other = options;
  other.name = "n2";
  expect_halted(other, errc::storage_id_differs);
  other = options;
  other.cluster_name = "another";
  expect_halted(other, errc::cluster_name_differs);
  other = options;
  other.data_dir = dir.path() + "/not/there";
  expect_halted(other, errc::storage_unreadable);
  auto n = start_single_node(options); // The failed starts left the data intact.
  EXPECT(n.stop());
}

void provision_requires_a_node() {
  auto cluster = unwrap(local_cluster::start());
  EXPECT(fails_with(cluster.provision(""), errc::unknown_node));
  auto n = start_single_node();
  remote_options to;
  to.addresses = {n.address()};
  to.deadline = 1h;
  auto outside = unwrap(remote_cluster::connect(to));
  EXPECT(
    measure_duration([&] { EXPECT(fails_with(outside.provision(""), errc::invalid_argument)); })
    < 1min);
}

/// Returns three addresses that are currently free.
std::array<std::string, 3> free_addresses() {
  std::array<std::string, 3> out;
  std::vector<node> holders;
  for (auto& each : out) {
    holders.push_back(unwrap(node::start(fast_node_options())));
    each = holders.back().address();
  }
  return out;
}

/// Checks that only one cluster forms when several nodes try to bootstrap concurrently.
void concurrent_bootstrap_forms_one_cluster() {
  for (int round = 0; round < 5; ++round) {
    const auto addresses = free_addresses();
    std::vector<std::future<node>> starts;
    for (std::size_t i = 0; i < addresses.size(); ++i)
      starts.push_back(std::async(std::launch::async, [&, i] {
        std::this_thread::sleep_for(std::chrono::milliseconds{(round * i * 3) % 20});
        auto options = fast_node_options("n" + std::to_string(i + 1));
        options.listen = addresses[i];
        options.seeds.assign(addresses.begin(), addresses.end());
        options.tick = 20ms;
        options.heartbeat = 100ms;
        auto n = unwrap(node::start(options));
        if (const auto founds = n.provision(); !founds)
          EXPECT(fails_with(founds, errc::peer_has_cluster));
        EXPECT(n.wait_until_joined(20s));
        return n;
      }));
    std::vector<node> nodes;
    nodes.reserve(starts.size());
    for (auto& each : starts)
      nodes.push_back(each.get());
    for (auto& each : nodes)
      EXPECT(unwrap(each.status()).cluster == unwrap(nodes.front().status()).cluster);
  }
}

/// Checks that two separately bootstrapped clusters both report the conflict when one lists the
/// other as a seed.
void nodes_report_foreign_cluster() {
  notice_recorder first;
  notice_recorder second;
  const directory dir;
  auto options = fast_node_options("n1");
  options.on_notice = first.callback();
  auto first_node = start_single_node(options);
  options = fast_node_options("n2", dir.path() + "/n2");
  {
    auto other = start_single_node(options);
    EXPECT(other.stop());
  }
  options.seeds = {first_node.address()};
  options.on_notice = second.callback();
  auto other = unwrap(node::start(options));
  for (auto* notices : {&first, &second}) {
    EXPECT(
      wait_until([&] { return notices->first_of_kind(notice_kind::other_cluster).has_value(); }));
    const auto reason = notices->first_of_kind(notice_kind::other_cluster)->why;
    EXPECT(reason.code == errc::foreign_cluster);
    EXPECT(reason.message.find("empty storage") != std::string::npos);
  }
  EXPECT(unwrap(other.diagnostics()).other_cluster.code == errc::foreign_cluster);
  EXPECT(unwrap(first_node.diagnostics()).other_cluster.code == errc::foreign_cluster);
}

void transitions_list_moved_nodes() {
  auto n = start_single_node();
  std::mutex mutex;
  std::vector<transition> seen;
  const auto events = n.subscribe([&](const membership_event& x) {
    const std::lock_guard guard{mutex};
    if (const auto* change = std::get_if<transition>(&x))
      seen.push_back(*change);
  });
  auto options = fast_node_options("n2");
  options.seeds = {n.address()};
  options.heartbeat = 100ms;
  auto other = unwrap(node::start(options));
  EXPECT(other.wait_until_joined(20s));
  EXPECT(wait_until([&] {
    const std::lock_guard guard{mutex};
    return !seen.empty();
  }));
  const std::lock_guard guard{mutex};
  EXPECT(seen[0].event == lifecycle_event::register_node);
  EXPECT((seen[0].moves == std::vector<node_move>{{node_id{2}, "n2", seen[0].from, seen[0].to}}));
}

void node_reports_its_leader() {
  notice_recorder notices;
  auto options = fast_node_options();
  options.on_notice = notices.callback();
  auto n = start_single_node(options);
  EXPECT(wait_until([&] { return notices.first_of_kind(notice_kind::leader).has_value(); }));
  const auto led = *notices.first_of_kind(notice_kind::leader);
  EXPECT(led.node == "n1" && led.leader == node_id{1} && led.leader_name == "n1");
  EXPECT(!is_trouble(led) && to_string(led).find("n1") != std::string::npos);
  EXPECT(n.stop());
  EXPECT(!notices.first_of_kind(notice_kind::halted));
}

} // namespace

test_registry startup_tests() {
  return {{"nodes_report_halt_reason", nodes_report_halt_reason},
          {"provision_requires_a_node", provision_requires_a_node},
          {"concurrent_bootstrap_forms_one_cluster", concurrent_bootstrap_forms_one_cluster},
          {"nodes_report_foreign_cluster", nodes_report_foreign_cluster},
          {"transitions_list_moved_nodes", transitions_list_moved_nodes},
          {"nodes_report_leader_notice", node_reports_its_leader}};
}

} // namespace quorate::embed
