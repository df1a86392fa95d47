#include "actors/durable/handler_table.hpp"

#include "quorate/internal/durable.hpp"
#include "actors/durable/handler_context.hpp"
#include "actors/durable/job_text.hpp"
#include "actors/durable/type_registry.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/handler_scope.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/index_entries.hpp"
#include "runtime/durable/operator/rewriter.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <exception>
#include <set>

namespace quorate::api {

namespace {

using durable::describe_tag;
using durable::failure_kind;

/// Decoding a smaller state costs too little to spend memory on it.
constexpr std::size_t cached_state_bytes_min = 512;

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

void fail_handler_call(durable::handler_result& output, error reason, failure_kind kind) {
  output.failure = std::move(reason);
  output.kind = kind;
}

template <class Request>
bool has_type(const shared_bytes& message) {
  return message.view().starts_with(detail::description_of<Request>().tag);
}

std::string subject_of(const durable::invocation& input) {
  if (input.envelope.kind == kv::envelope_kind::expiry)
    return "the expiry";
  return input.envelope.is_reply() ? "the reply to " + describe_tag(input.envelope.subject)
                                   : describe_tag(input.message.view());
}

result<void> check_type_names(const std::vector<const detail::type_description*>& types) {
  std::set<std::string_view> tags;
  for (const auto* type : types)
    if (durable::split_tag(type->tag).type.empty())
      return make_error(errc::invalid_argument, "A codec's name must have 1 to 255 bytes.");
    else if (!tags.insert(type->tag).second)
      return make_error(errc::invalid_argument,
                        "The behavior registers " + describe_tag(type->tag) + " twice.");
  return {};
}

result<void> check_complete_types(const detail::durable_program& program) {
  std::vector<const detail::type_description*> all;
  for (const auto* types :
       {&program.states, &program.messages, &program.replies, &program.questions})
    all.insert(all.end(), types->begin(), types->end());
  for (const auto& answer : program.answers)
    all.push_back(answer.description);
  for (const auto& table : program.tables)
    all.push_back(table.row);
  for (const auto* type : all)
    if (auto complete = durable::check_complete(*type); !complete)
      return complete;
  return {};
}

handler_table::used_table make_used_table(const detail::table_type& table,
                                          const detail::durable_program& program) {
  std::vector<const detail::type_description*> versions{table.row};
  std::vector<std::function<std::string(std::string_view)>> converters{
    [](std::string_view row) { return std::string{row}; }};
  for (const auto& each : program.row_upgrades)
    if (each.table.name == table.name) {
      versions.push_back(each.stored);
      converters.push_back(each.convert);
    }
  const std::string name{table.name};
  return {name,
          durable::table_prefix(name),
          table.key_layout,
          table.describe_key_enums(),
          {"A row of the table '" + name + '\'', std::move(versions),
           [all = std::move(converters)](detail::durable_program::value row) {
             return all[row.type_index](row.bytes);
           }}};
}

} // namespace

result<void> check_outside_handler(const std::string& set) {
  if (current_call == nullptr)
    return {};
  const result<void> refusal = make_error(
    errc::invalid_argument,
    "A handler made a request to an entity of '" + set
      + "', which wouldn't be part of the handler's transaction. Use self.send or self.ask.");
  current_call->accept(refusal);
  return refusal;
}

// -- types ----------------------------------------------------------------------------------------

handler_table::handler_table(std::string set, detail::durable_program program)
  : set_(std::move(set)),
    program_(std::move(program)),
    states_("The entity's state", program_.states, program_.convert) {
  for (const auto& table : program_.tables)
    tables_.push_back(make_used_table(table, program_));
}

std::vector<stored_versions*> handler_table::versioned_types() {
  std::vector<stored_versions*> out{&states_};
  for (auto& table : tables_)
    out.push_back(&table.rows);
  return out;
}

result<std::size_t> handler_table::find_table(const detail::table_type& type) const {
  for (std::size_t index = 0; index < tables_.size(); ++index)
    if (const auto& table = tables_[index]; table.name == type.name
                                            && table.key_layout == type.key_layout
                                            && table.rows.versions().front()->tag == type.row->tag)
      return index;
  return make_error(errc::invalid_argument, "The behavior doesn't use the table '"
                                              + std::string{type.name}
                                              + "' with these types. Add durable_behavior::use.");
}

result<void> handler_table::check_tables() const {
  std::set<std::string_view> names;
  for (const auto& table : tables_) {
    if (table.name.empty() || table.name.size() > limits::name_bytes_max)
      return make_error(errc::invalid_argument, "A table's name must have 1 to 255 bytes.");
    if (!names.insert(table.name).second)
      return make_error(errc::invalid_argument,
                        "The behavior uses two tables named '" + table.name + "'.");
    if (std::count(program_.dropped_tables.begin(), program_.dropped_tables.end(), table.name) != 0)
      return make_error(errc::invalid_argument,
                        "The behavior both uses and drops the table '" + table.name + "'.");
    if (auto unique = check_type_names(table.rows.versions()); !unique)
      return unique;
  }
  for (const auto& upgrade : program_.row_upgrades)
    if (const auto found = find_table(upgrade.table); !found)
      return found.error();
  return {};
}

result<void> handler_table::check_program() const {
  if (auto complete = check_complete_types(program_); !complete)
    return complete;
  for (const auto* types : {&program_.states, &program_.messages})
    if (auto unique = check_type_names(*types); !unique)
      return unique;
  for (std::size_t index = 0; index < program_.questions.size(); ++index)
    if (const auto& tag = program_.questions[index]->tag;
        find_reply_handler(tag, program_.reply_kinds[index]) != index)
      return make_error(errc::invalid_argument,
                        "The behavior registers " + describe_tag(tag) + " twice.");
  for (const auto* listed : program_.required)
    if (std::none_of(program_.messages.begin(), program_.messages.end(),
                     [listed](const auto* handled) { return handled->tag == listed->tag; }))
      return make_error(errc::invalid_argument, "The set '" + set_ + "' lists "
                                                  + describe_tag(listed->tag)
                                                  + ", but the behavior has no handler for it.");
  const auto valid = check_indexes();
  return valid ? check_tables() : valid;
}

result<void> handler_table::use_local_types() {
  if (const auto valid = check_program(); !valid)
    return valid.error();
  for (auto* each : versioned_types()) {
    std::vector<durable::stored_type> types;
    for (const auto* version : each->versions())
      types.emplace_back(*version);
    each->use_types(std::move(types), current_types_);
  }
  for (std::size_t index = 0; index < program_.messages.size(); ++index)
    messages_.add(durable::stored_type{*program_.messages[index]},
                  durable::stored_type{*program_.replies[index]});
  return finish_types();
}

result<void> handler_table::register_types(const client& store) {
  if (const auto valid = check_program(); !valid)
    return valid.error();
  current_types_.use_store(store, set_);
  schemas_.use_store(store);
  // Hosts that start together write the same records.
  const auto registered = client_side::retry_conflicts(
    real_clock(),
    make_error(errc::overloaded, "Other hosts keep changing the set's recorded layouts."), [&] {
      auto registry = type_registry::read(store, set_);
      const auto added = registry ? add_types(*registry) : registry.error();
      if (!added)
        return result<bool>{added.error()};
      return registry->write();
    });
  return registered ? finish_types() : registered.error();
}

result<void> handler_table::finish_types() {
  for (const auto& each : program_.exposed)
    if (const auto exposed = json_.expose(each, messages_, program_); !exposed)
      return exposed.error();
  for (std::size_t index = 0; index < program_.questions.size(); ++index) {
    const auto tag = durable::split_tag(program_.questions[index]->tag);
    const auto key = durable::set_keys{set_}.question_defaults(tag.type, tag.version);
    auto question = schemas_.with_first_defaults(key, *program_.questions[index]);
    auto answer = question ? schemas_.with_first_defaults(key + "/reply",
                                                          *program_.answers[index].description)
                           : question.error();
    if (!answer)
      return answer.error();
    questions_.push_back(std::move(*question));
    answers_.push_back(std::move(*answer));
  }
  return {};
}

result<void> handler_table::add_types(type_registry& registry) {
  messages_ = {};
  std::set<std::string> used_tables;
  for (const auto& table : tables_)
    used_tables.insert(table.name);
  // This needs the records before the additions, but a conflict of types is reported first.
  auto kept = registry.check_tables(used_tables, program_.dropped_tables);
  for (auto* each : versioned_types()) {
    std::vector<durable::stored_type> types;
    for (const auto* version : each->versions()) {
      auto type = registry.add(*version);
      if (!type)
        return type.error();
      types.push_back(std::move(*type));
    }
    each->use_types(std::move(types), current_types_);
  }
  for (const auto& table : tables_)
    if (auto added = registry.add_table(table.name, table.key_layout, table.key_enums); !added)
      return added;
  for (std::size_t index = 0; index < program_.messages.size(); ++index) {
    auto message = registry.add(*program_.messages[index]);
    auto reply = message ? registry.add(*program_.replies[index], program_.messages[index])
                         : message.error();
    if (!reply)
      return reply.error();
    messages_.add(std::move(*message), std::move(*reply));
  }
  return kept;
}

std::string handler_table::layout_of(std::string_view stored) const {
  std::vector all{&program_.states, &program_.messages};
  for (const auto& table : tables_)
    all.push_back(&table.rows.versions());
  for (const auto* types : all)
    for (const auto* type : *types)
      if (stored.substr(0, type->tag.size()) == type->tag)
        return type->layout;
  return {};
}

std::optional<std::size_t> handler_table::find_reply_handler(
  std::string_view tag, detail::reply_handler_kind kind) const {
  for (std::size_t index = 0; index < program_.questions.size(); ++index)
    if (program_.questions[index]->tag == tag && program_.reply_kinds[index] == kind)
      return index;
  return std::nullopt;
}

std::optional<std::size_t> handler_table::find_question(std::string_view tag) const {
  const auto index = find_reply_handler(tag, detail::reply_handler_kind::with_question);
  return index ? index : find_reply_handler(tag, detail::reply_handler_kind::plain);
}

result<std::string> handler_table::register_job(std::string_view queue,
                                                const detail::type_description& type,
                                                bool expects_reply) const {
  const auto index = expects_reply ? find_question(type.tag) : std::nullopt;
  return schemas_.add_job(queue, type,
                          index ? answers_[*index].description() : detail::description_of<void>());
}

// -- states ---------------------------------------------------------------------------------------

/// Returns what a handler would write that only calls `save`. Errors: `malformed`,
/// `value_too_large`.
result<std::string> handler_table::convert_state(const shared_bytes& stored) const {
  const auto state = states_.read(stored);
  auto local = state ? states_.upgrade(*state) : state.error();
  return local ? states_.write(std::move(*local), *state, stored.view()) : local;
}

// -- handlers -------------------------------------------------------------------------------------

std::uint64_t handler_table::unique_microseconds(std::uint64_t wall_ms) const noexcept {
  for (auto last = last_microseconds_.load();;)
    if (const auto next = std::max(last + 1, wall_ms * 1'000);
        last_microseconds_.compare_exchange_weak(last, next))
      return next;
}

durable::handler_result handler_table::run(const durable::invocation& input) const {
  const auto kind = input.envelope.kind;
  durable_context::call current{*this, input};
  current.output.traceparent = base::pack_trace_context(input.traceparent, input.tracestate);
  try {
    const call_scope scope{current};
    const base::handler_scope in_handler;
    if (kind == kv::envelope_kind::expiry)
      run_erasure(current, change_cause::expiry);
    else
      input.envelope.is_reply() ? run_reply_handler(current) : run_message_handler(current);
    current.drop_cancelled_outputs();
    if (current.output.failure.code == errc::not_ready && !current.output.questions.empty()
        && !has_reported_discarded_question_.exchange(true))
      current.output.problems.push_back(make_error(
        errc::invalid_argument,
        "The handler of " + subject_of(input)
          + " has asked a question and then waited, which discards that question. To reply after the question, return self.reply_later()."));
    current.output.rows = std::move(current.rows).take_changes();
  } catch (const std::exception& thrown) {
    if (current.output.kind == failure_kind::unknown_type) // An unreadable row looked absent.
      return std::move(current.output);
    report_incident(simulation_hooks::incident::handler_exception, set_, input.key, thrown.what());
    current.output.failure = make_error(errc::handler_failed, "The handler of " + subject_of(input)
                                                                + " threw: " + thrown.what());
  }
  return std::move(current.output);
}

void handler_table::run_rewrite(durable_context::call& current) const {
  auto& output = current.output;
  std::string type;
  if (!current.input.state.empty()) {
    auto converted = convert_state(current.input.state);
    if (!current.accept_as(failure_kind::attempt, converted))
      return;
    const auto tag = durable::split_tag(*converted);
    type = durable::type_path(tag.type, tag.version);
    output.state = std::move(*converted);
    output.renews_json = true;
    run_hooks(current, *output.state, change_cause::operation);
  }
  for (const auto& name : program_.dropped_tables)
    current.rows.erase(kv::prefix_range(durable::table_prefix(name)));
  output.reply = fields::write_tagged(type).value_or("");
  output.passivates = true; // A scan of all entities would fill the cache.
}

/// Returns false unless the request is one that every host handles.
bool handler_table::run_operation(durable_context::call& current) const {
  const auto& message = current.input.message;
  if (has_type<durable::rewrite_request>(message))
    run_rewrite(current);
  else if (has_type<durable::erasure_request>(message))
    run_erasure(current, change_cause::operation);
  else if (has_type<durable::index_refresh>(message))
    run_index_refresh(current);
  else if (durable::is_request_of<durable::import_request>(message.view()))
    run_import(current);
  else
    return false;
  return true;
}

void handler_table::run_message_handler(durable_context::call& current) const {
  const auto& input = current.input;
  auto& output = current.output;
  const auto index = input.type_index ? *input.type_index : messages_.find(input.message.view());
  if (!index && input.call && run_operation(current))
    return;
  if (!index)
    return fail_handler_call(output, index.error(), failure_kind::unknown_type);
  const auto& type = messages_.message(*index);
  const auto stored = from_sender(type, input.message, input.envelope.layout);
  const auto message = stored ? to_local_message(type, *index, *stored) : stored.error();
  if (input.has_payloads && message)
    output.received = {&type.local_layout(), message->bytes};
  if (program_.message_kinds[*index] != detail::message_handler_kind::write)
    output.decoded = input.decoded;
  const auto* decoded = output.decoded != nullptr ? output.decoded->value.get() : nullptr;
  const auto state = message ? states_.read(decoded == nullptr ? input.state : shared_bytes{})
                             : message.error();
  if (!state)
    return fail_handler_call(output, state.error(), failure_kind::unknown_type);
  auto returned = program_.run(current, {state->type_index, state->bytes.view(), decoded},
                               {*index, message->bytes.view()});
  if (returned.decoded != nullptr && input.state.size() >= cached_state_bytes_min)
    output.decoded = std::make_shared<const durable::decoded_state>(
      durable::decoded_state{input.state, std::move(returned.decoded)});
  if (returned.reply && *returned.reply && !current.defers_reply)
    take_reply(current, *index, std::move(**returned.reply));
  take_output(current, *state, std::move(returned));
  if (current.defers_reply)
    defer_reply(current, *index);
}

/// Returns nothing if the call has failed, or if no handler needs the reply.
std::optional<std::size_t> handler_table::select_reply_handler(
  durable_context::call& current) const {
  using kind = detail::reply_handler_kind;
  const auto& reply = current.input.envelope;
  const auto& questions = current.input.questions;
  const bool has_question = questions.answered && !questions.answered->message.empty();
  const auto fail = [&](errc code, const char* cause, const char* remedy, failure_kind severity) {
    fail_handler_call(current.output, make_error(code, cause + subject_of(current.input) + remedy),
                      severity);
    return std::nullopt;
  };
  const auto late = find_reply_handler(reply.subject, kind::late);
  if (questions.is_late && late && has_question)
    return late;
  const auto timely = find_question(reply.subject);
  if (!timely)
    return fail(errc::malformed, "The entity's owner has no handler for ", ".",
                failure_kind::unknown_type);
  if (questions.is_late && reply.code != 0 && static_cast<errc>(reply.code) != errc::response_lost)
    return std::nullopt;
  if (questions.is_late)
    return fail(
      errc::precondition_failed, "The receiver has succeeded, but ",
      " is late: the question had timed out or was cancelled, or its asker was erased. Undo the effect, or add on_late_reply.",
      failure_kind::permanent);
  if (const auto index = has_question ? timely : find_reply_handler(reply.subject, kind::plain))
    return index;
  return fail(errc::precondition_failed, "No question is recorded for ",
              ". Add an on_reply that doesn't take the question.", failure_kind::invalid_action);
}

/// Returns the outcome of a question as its handler gets it, or nothing if the reply has to wait.
std::optional<result<std::string>> handler_table::read_answer(durable_context::call& current,
                                                              std::size_t index) const {
  const auto& reply = current.input.envelope;
  const auto& type = answers_[index];
  const auto wait_for_release = [&current](const error& cause) {
    fail_handler_call(current.output, cause, failure_kind::unknown_type);
    return std::nullopt;
  };
  const auto lose = [&current](const std::string& subject, const error& cause) {
    return current.output.problems.emplace_back(
      make_error(errc::response_lost, subject + " is invalid: " + cause.message));
  };
  if (static_cast<errc>(reply.code) == errc::key_absent && reply.content.empty())
    return make_error(errc::key_absent, "An operator has removed the message or its receiver.");
  if (reply.code != 0)
    return error{static_cast<errc>(reply.code), std::string{reply.content.view()}};
  if (reply.kind == kv::envelope_kind::job_reply) {
    const auto types = schemas_.find_job(reply.sender_set, reply.sender, *program_.questions[index],
                                         type.description());
    if (!types && types.error().code != errc::key_absent)
      return wait_for_release(types.error());
    auto out = types ? read_job_result(program_.answers[index], reply.content.view(), **types)
                     : types.error();
    return out ? out : lose("The job '" + reply.sender + "' is done, but its result", out.error());
  }
  if (type.description().tag.empty())
    return std::string{};
  const auto sender = type.matches(reply.content.view())
                        ? schemas_.check_peer(set_, type, reply.layout)
                        : make_error(errc::malformed, "The asker expects another type for "
                                                        + subject_of(current.input) + '.');
  if (!sender && sender.error().code != errc::unreachable)
    return lose("The entity '" + reply.sender + "' has handled the message, but its reply",
                sender.error());
  const auto stored = sender ? type.from_sender(reply.content, **sender) : sender.error();
  const auto local = stored ? to_local(type, index, *stored) : stored.error();
  if (!local)
    return wait_for_release(local.error());
  return std::string{local->bytes.view()};
}

void handler_table::run_reply_handler(durable_context::call& current) const {
  auto& output = current.output;
  const auto index = select_reply_handler(current);
  if (!index)
    return;
  result<local_value> question = local_value{};
  if (program_.reply_kinds[*index] != detail::reply_handler_kind::plain) {
    const auto& asked = *current.input.questions.answered;
    const auto stored = from_sender(questions_[*index], asked.message, asked.layout);
    question = stored ? to_local_message(questions_[*index], *index, *stored) : stored.error();
  }
  const auto state = question ? states_.read(current.input.state) : question.error();
  if (!state)
    return fail_handler_call(output, state.error(), failure_kind::unknown_type);
  auto answer = read_answer(current, *index);
  if (!answer)
    return;
  if (current.input.has_payloads && *answer)
    output.received = {&answers_[*index].local_layout(), **answer};
  take_output(current, *state,
              program_.run_reply(current, {state->type_index, state->bytes.view()}, *index,
                                 {std::move(*answer), question->bytes.view()}));
}

/// Takes the handler's error, or the state that the handler has left.
void handler_table::take_output(durable_context::call& current, const local_value& state,
                                detail::durable_program::output returned) const {
  auto& output = current.output;
  if (!returned.reply)
    return fail_handler_call(
      output,
      make_error(
        errc::malformed,
        "The entity's state, or " + subject_of(current.input)
          + ", doesn't have the fields of its type. A newer release may have stored a value that this process lacks, such as a wider integer or another alternative."),
      failure_kind::unknown_type);
  if (!current.accept_as(failure_kind::attempt, *returned.reply)
      && output.failure.code == errc::none)
    output.failure.code = errc::handler_failed; // An error without a code.
  if (output.failure.code != errc::none)
    return;
  if (!returned.state)
    return;
  auto written = returned.state->empty()
                   ? std::string{}
                   : states_.write(std::move(*returned.state),
                                   output.erases ? local_value{} : state,
                                   output.erases ? std::string_view{} : current.input.state.view());
  if (!current.accept_stored(written))
    return;
  output.state = std::move(*written);
  if (has_hooks() && *output.state != current.input.state)
    run_hooks(current, *output.state, change_cause::handler);
}

} // namespace quorate::api
