#include "apps/quorate/connection.hpp"

#include "quorate/remote_cluster.hpp"
#include "platform/threads.hpp"

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

class remote_access : public cluster_access {
public:
  remote_access(remote_cluster cluster, std::vector<std::string> addresses)
    : cluster_(std::move(cluster)),
      addresses_(std::move(addresses)) {
    // nop
  }

  quorate::client client() override {
    return cluster_.client();
  }
  quorate::membership_client membership() override {
    return cluster_.membership();
  }
  result<node_status> status(const std::string& address) override {
    // Beside members that answer, one that doesn't shouldn't be waited for.
    constexpr std::chrono::seconds at_most{2};
    if (!address.empty())
      return cluster_.status(address, at_most);
    // All at a time, or those that are silent would take that long each.
    std::vector<std::future<result<node_status>>> asked;
    asked.reserve(addresses_.size());
    for (const auto& each : addresses_)
      asked.push_back(
        platform::call_on_new_thread("q.status", [&] { return cluster_.status(each, at_most); }));
    result<node_status> out = make_error(errc::unreachable);
    for (auto& answer : asked)
      if (out = answer.get(); out)
        return out;
    return out;
  }
  result<membership_change> provision(const std::string& address, const membership_policy& policy,
                                      bool force) override {
    return cluster_.provision(address, policy, force);
  }
  void set_deadline(std::chrono::steady_clock::time_point end) override {
    cluster_.set_deadline(end);
  }

private:
  remote_cluster cluster_;
  const std::vector<std::string> addresses_;
};

} // namespace

result<std::unique_ptr<cluster_access>> connect_remotely(const remote_options& options) {
  auto made = remote_cluster::connect(options);
  if (!made)
    return made.error();
  return std::unique_ptr<cluster_access>{
    std::make_unique<remote_access>(std::move(*made), options.addresses)};
}

} // namespace quorate::app
