// The compact form of a handler call in a `call_history`. Writing a record is part of each call, so
// it only copies bytes. The JSON is made when an operator reads the record.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/durable/history.hpp"
#include "runtime/durable/handler.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::durable {

struct activation;

struct call_record {
  std::uint64_t time_ms = 0;
  revision token{}; ///< That of the entity's shard.
  std::string bytes{};
  const layout* message_type = nullptr; ///< Null without that payload.
  const layout* reply_type = nullptr;
  bool is_dead_letter = false;
};

using shared_call_record = std::shared_ptr<const call_record>;

/// Records the first task in the entity's mailbox. `failure` is null for a successful call.
std::shared_ptr<call_record> record_call(const activation& entity, const handler_result& outcome,
                                         const error* failure, std::uint64_t wall_ms);

/// Returns the entity's key.
std::string_view key_of(const call_record& record) noexcept;
std::string_view traceparent_of(const call_record& record) noexcept;
recorded_call to_recorded_call(const call_record& record);

} // namespace quorate::durable
