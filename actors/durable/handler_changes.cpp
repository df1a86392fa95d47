// The part of `handler_table` that follows a state's change with the hooks and the index updates.
#include "actors/durable/handler_context.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/index_entries.hpp"

#include <algorithm>
#include <set>

namespace quorate::api {

namespace {

detail::durable_program::value to_program_value(const result<local_value>& state) {
  return state ? detail::durable_program::value{state->type_index, state->bytes.view()}
               : detail::durable_program::value{};
}

error unreadable_state_error(const result<local_value>& state) {
  return state
           ? make_error(errc::malformed, "The entity's state doesn't have the fields of its type.")
           : state.error();
}

} // namespace

result<void> handler_table::check_indexes() const {
  std::set<std::string_view> names;
  for (const auto& index : program_.indexes) {
    const auto refuse = [&index](const std::string& cause) {
      return make_error(errc::invalid_argument,
                        "The index '" + std::string{index.name} + "' " + cause + '.');
    };
    if (index.set != set_)
      return refuse("belongs to the set '" + std::string{index.set} + "', and not to '" + set_
                    + '\'');
    if (index.name.empty()
        || durable::index_set_name(set_, index.name).size() > limits::name_bytes_max)
      return refuse("needs a name, which has at most 254 bytes together with that of its set");
    if (!names.insert(index.name).second)
      return refuse("is added twice");
  }
  return {};
}

void handler_table::run_erasure(durable_context::call& current, change_cause cause) const {
  current.output.erases = true;
  current.output.state.emplace();
  current.rows.reset();
  if (!current.input.state.empty())
    run_hooks(current, {}, cause);
}

void handler_table::run_index_refresh(durable_context::call& current) const {
  run_hooks(current, current.input.state, change_cause::index_refresh);
  current.output.reply = fields::write_tagged(durable::split_tag(current.input.state.view()).type)
                           .value_or("");
  current.output.passivates = true; // A scan of all entities would fill the cache.
}

/// The line's own reminders take precedence. The later parts of a large entity expect exactly them.
void handler_table::run_import_hooks(durable_context::call& current,
                                     const durable::import_request& request) const {
  auto& reminders = current.output.reminders;
  auto imported = std::exchange(reminders, {});
  run_hooks(current, *current.output.state, change_cause::operation);
  std::erase_if(reminders, [&request](const durable::delivery& x) {
    return (request.total && !request.keeps_timers)
           || std::ranges::contains(request.part.timers, x.reminder,
                                    &durable::imported_timer::name);
  });
  reminders.insert_range(reminders.begin(), std::move(imported));
}

/// Keeps only the failure of the hooks.
void handler_table::try_import_hooks(durable_context::call& current,
                                     const shared_bytes& state) const {
  auto kept = current.output;
  run_hooks(current, state, change_cause::operation);
  kept.failure = std::move(current.output.failure);
  current.output = std::move(kept);
}

/// `after` is a stored state, or empty. An operator may replace or remove an unreadable state.
void handler_table::run_hooks(durable_context::call& current, const shared_bytes& after,
                              change_cause cause) const {
  if (!has_hooks())
    return;
  const auto old_state = states_.read(current.input.state);
  const auto new_state = states_.read(after);
  current.is_in_hook = true;
  const auto change = program_.run_change(current,
                                          {to_program_value(old_state), to_program_value(new_state),
                                           cause != change_cause::index_refresh});
  const bool has_old_state = old_state && change.has_read_before;
  if (!new_state || !change.has_read_after)
    current.accept_stored(result<void>{unreadable_state_error(new_state)});
  else if (!has_old_state && cause != change_cause::operation)
    current.accept_stored(result<void>{unreadable_state_error(old_state)});
  else if (current.accept_as(durable::failure_kind::attempt, change.outcome))
    update_indexes(current, change,
                   cause == change_cause::operation || cause == change_cause::index_refresh);
  else if (current.output.failure.code == errc::none) // An error without a code.
    current.output.failure.code = errc::handler_failed;
  if (!has_old_state && cause == change_cause::operation)
    current.output.problems.push_back(make_error(
      errc::malformed, "The earlier state is unreadable, so on_change hasn't seen that state."));
}

void handler_table::update_indexes(durable_context::call& current,
                                   const detail::durable_program::change_output& change,
                                   bool is_forced) const {
  const auto& entity = current.input.key;
  const auto& type = detail::description_of<durable::index_update>();
  for (std::size_t index = 0; index < program_.indexes.size(); ++index) {
    const auto& key = change.new_keys[index];
    const auto& old_key = change.old_keys[index];
    if (!is_forced && old_key && !durable::needs_index_update(*old_key, key))
      continue;
    if (!current.accept_as(durable::failure_kind::attempt,
                           durable::check_index_entry({key, entity})))
      return;
    auto set = durable::index_set_name(set_, program_.indexes[index].name);
    auto sent = schemas_.describe(set, type,
                                  detail::write_message(durable::index_update{key}).value());
    current.output.messages.push_back({std::move(set), durable::index_partition_of(entity),
                                       std::move(sent.bytes), std::move(sent.layout)});
  }
}

} // namespace quorate::api
