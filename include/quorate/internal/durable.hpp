// Operations on sets of durable entities that only the command and the dashboard need. Those with a
// client block, and return the errors of a store request.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/durable/database.hpp>
#include <quorate/durable/history.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// Returns the names of the sets of `list_durable_sets`. They include a mistyped set that has only
/// messages.
QUORATE_EXPORT result<std::vector<std::string>> list_stored_durable_sets(const client& store);

/// Counts the keys of one set, which needs no permission for the other sets.
QUORATE_EXPORT result<durable_set_info> describe_durable_set(client store, const std::string& set);

/// Returns a sentence that explains `history.start`.
QUORATE_EXPORT std::string describe_start(const entity_history& history);

/// Like `list_durable_items`. With a `database`, a set in SQL needs no running host.
QUORATE_EXPORT result<durable_page> read_durable_page(const client& store, const std::string& set,
                                                      durable_item_kind kind,
                                                      const std::string& key,
                                                      const std::string& cursor,
                                                      entity_database* database);

/// Checks the permission that reading a set's items through a host needs.
QUORATE_EXPORT result<void> check_durable_read_access(const client& store, const std::string& set);

/// Fail if `attach_durable_set` or `reconcile_durable_set` would refuse the set.
QUORATE_EXPORT result<void> check_durable_attachment(const client& store, const std::string& set,
                                                     entity_database& database,
                                                     const attach_options& options);
QUORATE_EXPORT result<void> check_durable_reconciliation(const client& store,
                                                         const std::string& set,
                                                         entity_database& database);

/// Returns the sets that the store has attached to any database, and the sets in `database`.
QUORATE_EXPORT result<std::vector<std::string>> list_database_sets(const client& store,
                                                                   entity_database& database);

/// Deletes an index's entries, which its hosts then add again. If no process uses the index, also
/// deletes its records. Errors: `key_absent`.
QUORATE_EXPORT result<void> remove_durable_index(const client& store, const std::string& set,
                                                 const std::string& index);

// -- a service's operations, whose JSON is that of exposed messages -------------------------------

/// Starts the idempotency keys that an operation derives. A handler that only reads ignores them.
inline constexpr std::string_view derived_key_prefix = "_quorate/operation/";

QUORATE_EXPORT std::string name_of_message(const detail::type_description& message);
/// Errors: `invalid_argument`, if a type has no JSON.
QUORATE_EXPORT result<exposed_message> describe_operation(const detail::type_description& message,
                                                          const detail::type_description& reply);
/// Returns a tagged value. Errors: `invalid_argument`, which names the field; `value_too_large`.
QUORATE_EXPORT result<std::string> read_operation_json(const detail::json_type& message,
                                                       std::string_view text);
/// Errors: `response_lost`.
QUORATE_EXPORT result<std::string> write_operation_json(const detail::type_description& reply,
                                                        std::string_view tagged);

} // namespace quorate
