#include "bench/etcd_load/connections.hpp"

#include <absl/synchronization/mutex.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <chrono>
#include <stdexcept>

namespace quorate::bench {

namespace {

constexpr std::chrono::seconds connect_timeout{20};

} // namespace

connections::connections(const std::vector<std::string>& endpoints, std::size_t count) {
  // Debian's build of Abseil otherwise runs deadlock detection on every lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  ::grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1); // Prevents socket sharing.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0); // Retry support adds overhead to every RPC.
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CENSUS, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 20); // Reconnect quickly.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 20);
  arguments.SetMaxReceiveMessageSize(-1);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& endpoint = endpoints[i % endpoints.size()];
    auto made = ::grpc::CreateCustomChannel(endpoint, ::grpc::InsecureChannelCredentials(),
                                            arguments);
    if (!made->WaitForConnected(std::chrono::system_clock::now() + connect_timeout))
      throw std::runtime_error{"no connection to " + endpoint + '.'};
    stubs_.emplace_back(made);
  }
}

} // namespace quorate::bench
