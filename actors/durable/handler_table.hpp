// Runs a service's typed handlers on the bytes that `durable::engine` provides.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/behavior.hpp"
#include "actors/durable/current_types.hpp"
#include "actors/durable/json_messages.hpp"
#include "actors/durable/schema_registry.hpp"
#include "actors/durable/stored_versions.hpp"
#include "runtime/durable/handler.hpp"
#include "runtime/durable/message_types.hpp"
#include "runtime/durable/operator/entity_digest.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::api {

class type_registry;

/// Precedes a request to an entity of `set`. If this thread is in a handler, fails that handler's
/// call, and returns `invalid_argument`.
result<void> check_outside_handler(const std::string& set);

/// Thread safety: all methods may be called from any thread after `register_types`.
class handler_table {
public:
  struct used_table {
    std::string name;
    std::string prefix; ///< Of the keys of its rows.
    std::string key_layout;
    detail::key_enum_list key_enums;
    stored_versions rows;
  };

  handler_table(std::string set, detail::durable_program program);

  const std::string& set() const noexcept {
    return set_;
  }
  const durable::message_types& messages() const noexcept {
    return messages_;
  }
  /// Checks the types against each other and against their recorded layouts, and updates those
  /// records. Blocks.
  result<void> register_types(const client& store);
  /// Replaces `register_types` where there is no store.
  result<void> use_local_types();
  /// Returns this process's layout of a state, row or message, or an empty string.
  std::string layout_of(std::string_view stored) const;
  bool is_index() const noexcept {
    return program_.is_index;
  }
  /// Returns whether the behavior has a change hook or an index.
  bool has_hooks() const noexcept {
    return static_cast<bool>(program_.run_change);
  }
  const json_messages& exposed() const noexcept {
    return json_;
  }
  const std::vector<used_table>& tables() const noexcept {
    return tables_;
  }
  /// Returns the index of a table. Errors: `invalid_argument`.
  result<std::size_t> find_table(const detail::table_type& type) const;
  schema_registry& schemas() const noexcept {
    return schemas_;
  }
  std::optional<std::size_t> find_reply_handler(std::string_view tag,
                                                detail::reply_handler_kind kind) const;
  /// Returns the index of a handler for the timely reply to a message.
  std::optional<std::size_t> find_question(std::string_view tag) const;
  /// Records the types of a job, and returns its signature. Blocks, until it has succeeded once.
  result<std::string> register_job(std::string_view queue, const detail::type_description& type,
                                   bool expects_reply) const;

  /// Returns the time in microseconds, or a later time than before. So two calls differ within a
  /// millisecond too.
  std::uint64_t unique_microseconds(std::uint64_t wall_ms) const noexcept;

  /// Converts a message of this process to the stored form of the handled `type`.
  result<shared_bytes> from_sender(const durable::stored_type& type, shared_bytes message,
                                   const detail::type_description& sent) const;
  /// Checks a request, and sets `form`.
  result<durable::incoming_request> accept(durable::extended_request request,
                                           std::string_view metadata, durable::reply_form& form,
                                           const durable::caller_info& from) const;
  /// Converts the argument of `durable_context::reply`.
  void take_deferred_outcome(durable_context::call& current, result<std::string> outcome) const;
  /// Calls the handler, and turns a `std::exception` into a failure.
  durable::handler_result run(const durable::invocation& input) const;
  durable::checked_parts check_import(const durable::check_import_request& request) const;

private:
  /// The cause of a state's change, which decides what the hooks and the indexes do.
  enum class change_cause : std::uint8_t { handler, expiry, operation, index_refresh };

  result<void> check_tables() const;
  result<void> check_indexes() const;
  result<void> check_program() const;
  std::vector<stored_versions*> versioned_types();
  result<void> add_types(type_registry& registry);
  result<void> finish_types();
  result<std::string> convert_state(const shared_bytes& stored) const;
  void run_rewrite(durable_context::call& current) const;
  result<void> import_row(const durable::imported_value& value, durable::row_map& rows) const;
  result<void> import_into(const durable::imported_value& value,
                           durable::entity_content& out) const;
  result<durable::delivery> import_timer(const durable::imported_timer& timer,
                                         const std::string& field) const;
  result<void> import_timers(const durable::import_part& part, durable::entity_content& out) const;
  void keep_equal_values(const durable::invocation& input, durable::entity_content& added) const;
  void run_import(durable_context::call& current) const;
  result<shared_bytes> write_reply(durable_context::call& current, std::size_t index,
                                   const kv::envelope& received, std::string local) const;
  void take_reply(durable_context::call& current, std::size_t index, std::string local) const;
  void defer_reply(durable_context::call& current, std::size_t index) const;
  bool run_operation(durable_context::call& current) const;
  void run_message_handler(durable_context::call& current) const;
  std::optional<std::size_t> select_reply_handler(durable_context::call& current) const;
  std::optional<result<std::string>> read_answer(durable_context::call& current,
                                                 std::size_t index) const;
  void run_reply_handler(durable_context::call& current) const;
  void take_output(durable_context::call& current, const local_value& state,
                   detail::durable_program::output returned) const;

  // -- handler_requests.cpp
  result<shared_bytes> from_sender(const durable::stored_type& type, const shared_bytes& value,
                                   const std::string& layout) const;

  // -- handler_changes.cpp
  void run_erasure(durable_context::call& current, change_cause cause) const;
  void run_index_refresh(durable_context::call& current) const;
  void run_hooks(durable_context::call& current, const shared_bytes& after,
                 change_cause cause) const;
  void try_import_hooks(durable_context::call& current, const shared_bytes& state) const;
  void run_import_hooks(durable_context::call& current,
                        const durable::import_request& request) const;
  void update_indexes(durable_context::call& current,
                      const detail::durable_program::change_output& change, bool is_forced) const;

  const std::string set_;
  const detail::durable_program program_;
  stored_versions states_;
  std::vector<used_table> tables_;
  current_types current_types_;
  durable::message_types messages_;
  std::vector<durable::stored_type> answers_;
  std::vector<durable::stored_type> questions_;
  json_messages json_;
  mutable schema_registry schemas_;
  mutable std::atomic<bool> has_reported_discarded_question_{false};
  mutable std::atomic<std::uint64_t> last_microseconds_{0};
};

} // namespace quorate::api
