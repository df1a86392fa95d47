// The steps that the rewrite, the export and the import of a set share.
//
// Thread safety: not thread-safe. All methods block.
#pragma once

#include "messages/store.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/client/blocking_retry.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace quorate::durable {

struct bulk_endpoints {
  client_side::page_reader read;
  std::function<result<kv::store_state>()> status;
  client_side::blocking_clock clock;
};

/// States may fill the store up to this share, which leaves the rest to the service.
inline constexpr std::uint32_t bulk_memory_percent_max = 90;

bool is_transient_in_bulk(errc code);

class bulk_steps {
public:
  bulk_steps(const std::string& set, const bulk_endpoints& io, std::uint64_t retry_timeout_ms);

  const set_keys& keys() const noexcept {
    return keys_;
  }
  const bulk_endpoints& io() const noexcept {
    return io_;
  }

  /// Repeats `step` after transient errors.
  template <class Step>
  auto retry(const Step& step, std::uint64_t timeout_ms = UINT64_MAX) const {
    return client_side::retry_for(
      io_.clock, std::min(timeout_ms, retry_timeout_ms_), sharding::request_backoff, step,
      [](const auto& x) { return !x && is_transient_in_bulk(x.error().code); });
  }

  /// Errors: `precondition_failed` if the set needs a conversion.
  result<attachment> read_attachment() const;
  /// Fails if the set's relation to a database has changed, so that states may have been missed.
  result<void> check_attachment(const attachment& before) const;
  /// Errors: `key_absent`.
  result<void> require_set() const;
  /// Errors: `unreachable`.
  result<void> require_host() const;
  /// Errors: `memory_full`.
  result<void> check_memory(std::uint32_t percent_max) const;

private:
  result<void> require_key(const std::string& prefix, error otherwise) const;

  const std::string set_;
  const set_keys keys_;
  const bulk_endpoints io_;
  const std::uint64_t retry_timeout_ms_;
};

} // namespace quorate::durable
