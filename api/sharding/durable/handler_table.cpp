#include "api/sharding/durable/handler_table.hpp"

#include "api/queues/queue_requests.hpp"
#include "api/sharding/durable/type_registry.hpp"

#include <exception>
#include <set>

namespace quorate {

// -- the handler's context ------------------------------------------------------------------------

class durable_context::call {
public:
  /// Returns whether `action` is valid. The first invalid action fails the handler call.
  template <class T>
  bool accept(const result<T>& action) {
    if (!action && output.failure.code == errc::none)
      output.failure = action.error();
    return static_cast<bool>(action);
  }

  /// Returns a message to an entity of this set in the stored form.
  std::optional<shared_bytes> to_stored(const detail::type_description& type,
                                        result<std::string> message) {
    if (!accept(message))
      return std::nullopt;
    const auto index = handlers.messages().find(*message);
    auto stored = index ? handlers.messages().to_stored(*index, std::move(*message), type.layout)
                        : make_error(errc::invalid_argument, index.error().message);
    return accept(stored) ? std::optional{std::move(*stored)} : std::nullopt;
  }

  const api::handler_table& handlers;
  const durable::invocation& input;
  durable::handler_result output{};
};

const std::string& durable_context::key() const noexcept {
  return call_.input.key;
}

const std::string& durable_context::idempotency_key() const noexcept {
  return call_.input.idempotency_key;
}

std::chrono::system_clock::time_point durable_context::now() const noexcept {
  return std::chrono::system_clock::time_point{std::chrono::milliseconds{call_.input.wall_ms}};
}

void durable_context::add_reminder(std::string name, std::chrono::milliseconds delay,
                                   const detail::type_description& type,
                                   result<std::string> message) {
  call_.handlers.reported().add_schema_problems(type, call_.output.problems);
  const auto delay_ms = api::clamp_job_duration_ms(delay);
  if (auto stored = call_.to_stored(type, std::move(message)))
    call_.output.reminders.push_back({std::move(name), call_.input.wall_ms + delay_ms, 0,
                                      std::move(*stored),
                                      durable::make_notes({}, std::to_string(delay_ms))});
}

void durable_context::cancel_reminder(std::string name) {
  call_.output.reminders.push_back({std::move(name), 0, 0, {}});
}

void durable_context::cancel_all_reminders() noexcept {
  call_.output.reminders.clear();
  call_.output.erases = true;
}

void durable_context::add_message(std::optional<std::string> set, std::string receiver,
                                  const detail::type_description& type,
                                  result<std::string> message) {
  auto target = std::move(set).value_or(call_.handlers.set());
  auto& output = call_.output;
  call_.handlers.reported().add_schema_problems(type, call_.output.problems);
  if (target != call_.handlers.set()) {
    if (call_.accept(message))
      output.messages.push_back(
        {std::move(target), std::move(receiver), std::move(*message), type.layout});
  } else if (auto stored = call_.to_stored(type, std::move(message))) {
    output.messages.push_back({std::move(target), std::move(receiver), std::move(*stored)});
  }
}

void durable_context::enqueue(const std::string& queue_name, const std::string& job_name,
                              const std::string& value, const job_options& options) {
  if (auto block = api::make_enqueue_block(queue_name, job_name, value, options,
                                           call_.output.jobs.size());
      call_.accept(block))
    call_.output.jobs.push_back(std::move(*block));
}

void durable_context::passivate() noexcept {
  call_.output.passivates = true;
}

// -- the table ------------------------------------------------------------------------------------

namespace api {

namespace {

using durable::describe_tag;
using durable::failure_kind;

thread_local durable_context::call* current_call = nullptr;

/// Makes a handler call the `current_call` of this thread.
class call_scope {
public:
  explicit call_scope(durable_context::call& call) noexcept {
    current_call = &call;
  }
  call_scope(const call_scope&) = delete;
  call_scope& operator=(const call_scope&) = delete;
  ~call_scope() {
    current_call = nullptr;
  }
};

result<void> check_unique(const std::vector<const detail::type_description*>& types) {
  std::set<std::string_view> tags;
  for (const auto* type : types)
    if (!tags.insert(type->tag).second)
      return make_error(errc::invalid_argument,
                        "The behavior registers " + describe_tag(type->tag) + " twice.");
  return {};
}

} // namespace

bool reported_problems::is_first_report(const void* subject) {
  const std::lock_guard guard{mutex_};
  return subjects_.insert(subject).second;
}

void reported_problems::add_schema_problems(const detail::type_description& type,
                                            std::vector<error>& out) {
  if (type.incomplete_schemas.empty() || !is_first_report(&type))
    return;
  for (const auto& name : type.incomplete_schemas)
    out.push_back(make_error(
      errc::invalid_argument,
      "A struct has a member that the schema '" + name
        + "' doesn't list, so that member is neither stored nor sent. Append it to the struct's own QUORATE_SCHEMA."));
}

void report_request_in_handler(const std::string& set) {
  if (current_call == nullptr)
    return;
  auto problem = make_error(
    errc::invalid_argument,
    "A handler made a request to an entity of '" + set
      + "'. That request isn't part of the handler's transaction, and is repeated if the handler runs again. Use self.send instead.");
  auto& problems = current_call->output.problems;
  if (problems.empty() || problems.back().message != problem.message)
    problems.push_back(std::move(problem));
}

bool is_in_handler_of(const std::string& set, const std::string& key) {
  return current_call != nullptr && set == current_call->handlers.set()
         && key == current_call->input.key;
}

// -- types ----------------------------------------------------------------------------------------

result<std::vector<error>> handler_table::register_types(const client& store) {
  for (const auto* types : {&program_.states, &program_.messages})
    if (const auto unique = check_unique(*types); !unique)
      return unique.error();
  constexpr int attempts_max = 20; // Hosts that start together write the same records.
  for (int attempt = 1;; ++attempt) {
    auto registry = type_registry::read(store, set_);
    const auto added = registry ? add_types(*registry) : registry.error();
    const auto written = added ? registry->write() : added.error();
    if (!written)
      return written.error();
    if (*written)
      break;
    if (attempt == attempts_max)
      return make_error(errc::overloaded, "Other hosts keep changing the set's recorded layouts.");
  }
  std::vector<error> problems;
  for (const auto* types : {&program_.states, &program_.messages, &program_.replies})
    for (const auto* type : *types)
      reported_.add_schema_problems(*type, problems);
  return problems;
}

result<void> handler_table::add_types(type_registry& registry) {
  states_.clear();
  messages_ = {};
  for (const auto* type : program_.states) {
    auto state = registry.add(*type);
    if (!state)
      return state.error();
    states_.push_back(std::move(*state));
  }
  for (std::size_t index = 0; index < program_.messages.size(); ++index) {
    auto message = registry.add(*program_.messages[index]);
    auto reply = message ? registry.add(*program_.replies[index], program_.messages[index])
                         : message.error();
    if (!reply)
      return reply.error();
    messages_.add(std::move(*message), std::move(*reply));
  }
  return {};
}

// -- states ---------------------------------------------------------------------------------------

result<handler_table::local_value> handler_table::to_local(const durable::stored_type& type,
                                                           std::size_t index,
                                                           const shared_bytes& stored) {
  auto read = type.read(stored.view());
  if (!read)
    return read.error();
  return local_value{index, read->bytes.empty() ? stored : std::move(read->bytes),
                     read->had_unknown_fields};
}

result<handler_table::local_value> handler_table::read_state(const shared_bytes& stored) const {
  if (stored.empty())
    return local_value{};
  for (std::size_t index = 0; index < states_.size(); ++index)
    if (states_[index].matches(stored.view()))
      return to_local(states_[index], index, stored);
  return make_error(errc::malformed,
                    "The entity's state is " + describe_tag(stored.view())
                      + ", which its owner can't read. Run a release that knows this version.");
}

/// Keeps the fields of the `stored` state that this process doesn't know.
result<std::string> handler_table::write_state(std::string changed, const local_value& previous,
                                               std::string_view stored) const {
  const auto& type = states_.front();
  const auto unknown_fields = previous.had_unknown_fields ? stored : std::string_view{};
  if (previous.type_index == 0)
    return type.write(std::move(changed), unknown_fields);
  // A state of a later version stays in that version if `upgrade_from` only drops its last fields.
  const auto& other = states_[previous.type_index];
  auto kept = type.write_into(other, previous.bytes.view(), changed);
  if (kept && !*kept)
    return kept->error();
  if (kept
      && type.canonical(program_.convert({previous.type_index, **kept})) == type.canonical(changed))
    return other.write(std::move(**kept), unknown_fields);
  if (previous.had_unknown_fields)
    return make_error(errc::malformed, "A newer release has added fields to " + describe_tag(stored)
                                         + ", which this process would lose in its upgrade.");
  return type.write(std::move(changed));
}

// -- handlers -------------------------------------------------------------------------------------

durable::handler_result handler_table::run(const durable::invocation& input) const {
  const auto index = input.type_index ? *input.type_index : messages_.find(input.message.view());
  if (!index)
    return {index.error(), failure_kind::unknown_type};
  // No host with the sender's fields could join the set, so waiting wouldn't help.
  const auto stored = messages_.to_stored(*index, input.message, input.sender_layout);
  if (!stored)
    return {stored.error(), failure_kind::permanent};
  const auto message = to_local(messages_.message(*index), *index, *stored);
  const auto state = message ? read_state(input.state) : message.error();
  if (!state)
    return {state.error(), failure_kind::unknown_type};
  durable_context::call current{*this, input};
  if (message->had_unknown_fields && reported_.is_first_report(&messages_.message(*index)))
    current.output.problems.push_back(make_error(
      errc::malformed, "A newer release has added fields to the message "
                         + describe_tag(stored->view()) + ", which this process ignores."));
  try {
    const call_scope scope{current};
    call_handler(current, *state, *message);
  } catch (const std::exception& thrown) {
    current.output.failure = make_error(errc::handler_failed, "The handler of "
                                                                + describe_tag(stored->view())
                                                                + " threw: " + thrown.what());
  }
  return std::move(current.output);
}

void handler_table::call_handler(durable_context::call& current, const local_value& state,
                                 const local_value& message) const {
  auto& output = current.output;
  auto returned = program_.run(current, {state.type_index, state.bytes.view()},
                               {message.type_index, message.bytes.view()});
  if (!returned.reply) {
    output.failure = make_error(errc::malformed,
                                "The message " + describe_tag(message.bytes.view())
                                  + " or the entity's state doesn't have the fields of its type.");
    output.kind = failure_kind::unknown_type;
    return;
  }
  if (!current.accept(*returned.reply) && output.failure.code == errc::none)
    output.failure.code = errc::handler_failed; // An error without a code.
  if (output.failure.code != errc::none)
    return;
  auto reply = messages_.reply(message.type_index).write(std::move(**returned.reply));
  if (current.accept(reply))
    output.reply = std::move(*reply);
  if (!returned.state)
    return;
  auto written = returned.state->empty()
                   ? std::string{}
                   : write_state(std::move(*returned.state), output.erases ? local_value{} : state,
                                 current.input.state.view());
  if (current.accept(written))
    output.state = std::move(*written);
  else if (output.failure.code == errc::malformed)
    output.kind = failure_kind::unknown_type;
}

} // namespace api

} // namespace quorate
