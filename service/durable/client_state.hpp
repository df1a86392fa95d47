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

namespace quorate::service {

/// Thread safety: one thread calls `connect`; the other members may be used from any thread.
class service_client::state {
public:
  state(quorate::client node_client, const std::set<std::string>& set_names);

  /// Connects to the remaining sets. Blocks, and may be repeated after an error.
  result<void> connect();
  result<const durable_entities*> find(std::string_view set) const;

  const quorate::client store;
  /// The readers of streams. The entities' owners bound their number.
  const std::shared_ptr<open_waits> waits = std::make_shared<open_waits>(SIZE_MAX, nullptr);

private:
  std::map<std::string, std::optional<durable_entities>, std::less<>> sets_;
  std::atomic<bool> is_connected_{false}; ///< Once true, `sets_` is constant.
};

} // namespace quorate::service
