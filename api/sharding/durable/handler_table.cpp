#include "api/sharding/durable/handler_table.hpp"

#include "api/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/client/durable/keys.hpp"
#include "runtime/client/durable/layout.hpp"

#include <exception>
#include <map>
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
                                   result<std::string> message) {
  if (call_.accept(message) && call_.accept(call_.handlers.check_handles(*message)))
    call_.output.reminders.push_back({std::move(name),
                                      call_.input.wall_ms + api::clamp_job_duration_ms(delay), 0,
                                      std::move(*message)});
}

void durable_context::cancel_reminder(std::string name) {
  call_.output.reminders.push_back({std::move(name), 0, 0, {}});
}

void durable_context::cancel_all_reminders() noexcept {
  call_.output.reminders.clear();
  call_.output.clears_reminders = true;
}

void durable_context::add_message(std::optional<std::string> set, std::string receiver,
                                  result<std::string> message) {
  auto target = std::move(set).value_or(call_.handlers.set());
  if (call_.accept(message)
      && (target != call_.handlers.set() || call_.accept(call_.handlers.check_handles(*message))))
    call_.output.messages.push_back({std::move(target), std::move(receiver), std::move(*message)});
}

void durable_context::enqueue(const std::string& queue_name, const std::string& job_name,
                              const std::string& value, const job_options& options) {
  if (auto block = api::make_enqueue_block(queue_name, job_name, value, options);
      call_.accept(block))
    call_.output.jobs.push_back(std::move(*block));
}

void durable_context::passivate() noexcept {
  call_.output.passivates = true;
}

// -- the table ------------------------------------------------------------------------------------

namespace api {

namespace {

using detail::durable_program;

std::string describe_tag(std::string_view bytes) {
  const auto value = split_tag(bytes);
  return '\'' + value.type + "' version " + std::to_string(value.version);
}

/// No tag is a prefix of another tag.
std::optional<durable_program::value> find_tagged_type(
  const std::vector<durable_program::type>& types, std::string_view bytes) {
  for (std::size_t index = 0; index < types.size(); ++index)
    if (bytes.substr(0, types[index].tag.size()) == types[index].tag)
      return durable_program::value{index, bytes};
  return std::nullopt;
}

durable::handler_result undelivered(std::string reason) {
  return {make_error(errc::malformed, std::move(reason)), true};
}

/// Returns the layout that is recorded under `key` afterwards.
result<std::string> record_layout(client& store, const std::string& key,
                                  const std::string& layout) {
  const auto written = store.run(
    txn{{is_absent(key)}, {put_request{key, layout}}, {range_request{only(key)}}});
  // A host must be able to start in a full store, because only its handlers can free the memory.
  if (!written && written.error().code != errc::memory_full)
    return written.error();
  return !written || written->succeeded
           ? layout
           : std::get<range_result>(written->steps.at(0)).entries.at(0).value;
}

error layout_conflict(const std::string& tag, const std::string& current,
                      const std::string& recorded, const std::string& key) {
  return make_error(
    errc::invalid_argument,
    "The fields of " + describe_tag(tag) + " have changed from " + recorded + " to " + current
      + ". Give the type a new version or, if no such value is stored, delete the key " + key
      + '.');
}

} // namespace

tagged_value split_tag(std::string_view bytes) {
  tagged_value out;
  fields::reader in{bytes};
  if (!in.text(out.type) || !in.number(out.version) || out.type.size() > limits::name_bytes_max)
    return {{}, 0, bytes};
  out.fields = bytes.substr(in.position());
  return out;
}

result<void> handler_table::register_types(client store) const {
  std::map<std::string, std::string> layouts; // By tag.
  for (const auto* types : {&program_.states, &program_.messages, &program_.replies}) {
    std::set<std::string> tags;
    for (const auto& [tag, layout] : *types)
      if ((!tags.insert(tag).second && types != &program_.replies)
          || layouts.emplace(tag, layout).first->second != layout)
        return make_error(errc::invalid_argument,
                          "The behavior registers " + describe_tag(tag) + " twice.");
  }
  const durable::set_keys keys{set_};
  const auto found = store.range(prefix(keys.prefix(durable::folder::layout)));
  if (!found)
    return found.error();
  std::map<std::string, std::string> known;
  for (const auto& entry : found->entries)
    known.emplace(entry.key, entry.value);
  for (const auto& [tag, layout] : layouts) {
    const auto type = split_tag(tag);
    const auto key = keys.layout(type.type, type.version);
    const auto recorded = known.count(key) != 0 ? known[key] : record_layout(store, key, layout);
    if (!recorded)
      return recorded.error();
    if (!durable::are_compatible_layouts(*recorded, layout))
      return layout_conflict(tag, layout, *recorded, key);
  }
  return {};
}

result<void> handler_table::check_handles(std::string_view message) const {
  if (find_tagged_type(program_.messages, message))
    return {};
  return make_error(errc::invalid_argument, "The entity's owner has no handler for the message "
                                              + describe_tag(message) + '.');
}

durable::handler_result handler_table::run(const durable::invocation& input) const {
  const auto message = find_tagged_type(program_.messages, input.message.view());
  if (!message)
    return undelivered(check_handles(input.message.view()).error().message);
  const auto state = input.state.empty() ? durable_program::value{}
                                         : find_tagged_type(program_.states, input.state.view());
  if (!state)
    return undelivered("The entity's state is " + describe_tag(input.state.view())
                       + ", which its owner can't read. Run a release that knows this version.");
  durable_context::call current{*this, input};
  durable_program::output returned;
  try {
    returned = program_.run(current, *state, *message);
  } catch (const std::exception& thrown) {
    return {make_error(errc::handler_failed, "The handler of " + describe_tag(message->bytes)
                                               + " threw: " + thrown.what())};
  }
  if (!returned.reply)
    return undelivered("The message " + describe_tag(message->bytes)
                       + " or the entity's state doesn't have the fields of its type.");
  if (current.accept(*returned.reply)) {
    current.output.reply = std::move(**returned.reply);
    if (returned.state)
      current.output.state = std::move(*returned.state);
  } else if (current.output.failure.code == errc::none) { // An error without a code.
    current.output.failure.code = errc::handler_failed;
  }
  return std::move(current.output);
}

} // namespace api

} // namespace quorate
