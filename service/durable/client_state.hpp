// What the copies of a `service_client` share.
#pragma once

#include "service/durable/open_waits.hpp"

#include <quorate/service/service_client.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

/// The sets of a cluster, or those of a test. The methods are those of `service_client`.
class service_client::state {
public:
  state() = default;
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  virtual ~state() = default;

  virtual quorate::client client() const = 0;
  virtual void send(std::string_view set, std::string key, const detail::request_type& type,
                    result<std::string> message, const request_options& options,
                    quorate::client::callback<std::string> done) const = 0;
  virtual std::vector<result<std::string>> send_to_all(std::string_view set,
                                                       const std::vector<std::string>& keys,
                                                       const detail::request_type& type,
                                                       const result<std::string>& message,
                                                       const request_options& options) const = 0;
  virtual result<detail::index_entries> list_entries(const detail::index_bounds& range,
                                                     const page_options& options) const = 0;
  virtual void post_failure(error failure, std::function<void(error)> done) const = 0;

  /// The readers of streams. The entities' owners bound their number.
  const std::shared_ptr<open_waits> waits = std::make_shared<open_waits>(SIZE_MAX, nullptr);
};

/// Thread safety: one thread calls `connect`; the other methods may be called from any thread.
class connected_sets final : public service_client::state {
public:
  connected_sets(quorate::client node_client, const std::set<std::string>& set_names);

  /// Connects to the remaining sets. Blocks, and may be repeated after an error.
  result<void> connect();

  quorate::client client() const override {
    return store_;
  }
  void send(std::string_view set, std::string key, const detail::request_type& type,
            result<std::string> message, const request_options& options,
            quorate::client::callback<std::string> done) const override;
  std::vector<result<std::string>> send_to_all(std::string_view set,
                                               const std::vector<std::string>& keys,
                                               const detail::request_type& type,
                                               const result<std::string>& message,
                                               const request_options& options) const override;
  result<detail::index_entries> list_entries(const detail::index_bounds& range,
                                             const page_options& options) const override;
  void post_failure(error failure, std::function<void(error)> done) const override;

private:
  result<const durable_entities*> find(std::string_view set) const;

  const quorate::client store_;
  std::map<std::string, std::optional<durable_entities>, std::less<>> sets_;
  std::atomic<bool> is_connected_{false}; ///< Once true, `sets_` is constant.
};

} // namespace quorate::service
