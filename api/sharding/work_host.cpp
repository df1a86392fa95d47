#include "api/sharding/work_host.hpp"

#include "api/sharding/calls/call_host.hpp"

namespace quorate::api {

void work_host::close() {
  {
    const std::lock_guard guard{mutex_};
    start_ = nullptr;
    actor_ = nullptr;
  }
  calls_->close();
}

} // namespace quorate::api
