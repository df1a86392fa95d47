// The procedure of `import_durable_entities`: reads the input once to let the hosts check it, and
// again to write it.
//
// Thread safety: not thread-safe. All I/O goes through the blocking functions of `endpoints`.
// Memory: one batch, and one number for each entity with several parts.
#pragma once

#include "quorate/durable/transfer.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

/// A replacement also erases the range before each of its rows, within 512 writes.
inline constexpr std::size_t import_part_rows_max = 200;
/// Only a part with a single value is larger.
inline constexpr std::size_t import_part_bytes_max = std::size_t{1} << 20;

/// A part of an entity in the input. The parts of an entity follow each other.
struct entity_part {
  std::string key{};
  std::uint64_t line = 0;   ///< The entity's first line.
  std::uint64_t stamp = 0;  ///< Zero if the line has none.
  bool keeps_timers = true; ///< The line says nothing about timers.
  import_part content{};
  std::size_t bytes = 0;
  bool is_first = true;
};

class importer {
public:
  /// An error ends the reading.
  using part_visitor = std::function<result<void>(entity_part)>;

  struct endpoints : bulk_endpoints {
    /// Reads the whole input, and reports the lines that no host needs to see as bad.
    std::function<result<void>(const part_visitor&, transfer_failures& bad_lines)> read_input{};
    std::function<result<checked_parts>(const check_import_request&)> check{};
    /// Sends the requests concurrently, and returns one reply for each.
    std::function<std::vector<result<import_reply>>(
      const std::vector<std::pair<std::string, import_request>>&)>
      send{};
  };

  importer(const std::string& set, endpoints io, import_options options,
           std::uint64_t retry_timeout_ms);

  result<import_outcome> run() &&;

private:
  /// The entity whose parts are being written.
  struct entity_progress {
    std::uint64_t written_digest = 0;    ///< The digest of the parts written so far.
    std::vector<std::uint64_t> due_ms{}; ///< From the reply to the first part.
    bool has_written = false;
    bool is_decided = false;
  };
  enum class pass : std::uint8_t { check, write };

  result<void> run_pass(pass kind);
  result<void> check_batch();
  result<void> write_batch();
  import_request make_request(const entity_part& part) const;
  std::uint64_t expected_stamp(const entity_part& part) const;
  void on_reply(const entity_part& part, const import_reply& reply);
  std::string describe_conflict(const entity_part& part, const import_reply& reply) const;

  const bulk_steps steps_;
  const endpoints io_;
  const import_options options_;
  std::vector<entity_part> batch_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t checked_row_bytes_ = 0; ///< Of the entity that is being checked.
  bool has_sent_ = false;
  std::map<std::uint64_t, std::uint64_t> totals_; ///< See `import_request`. By the entity's line.
  entity_progress current_;
  import_outcome outcome_;
};

} // namespace quorate::durable
