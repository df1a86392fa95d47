// The public class `durable_entities`: joining a set, and sending requests.
#include "actors/durable/durable_entities.hpp"

#include "actors/durable/database.hpp"
#include "actors/durable/durable_host.hpp"
#include "actors/durable/hosted_messages.hpp"
#include "actors/durable/index_filler.hpp"
#include "actors/durable/json_input.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/durable/pending_request.hpp"
#include "actors/durable/schema_registry.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "actors/sharding/shards.hpp"

#include <map>
#include <mutex>
#include <tuple>
#include <vector>

namespace quorate {

namespace api {

/// A caller's types for one message.
class caller_types : public detail::request_type {
public:
  caller_types(const detail::type_description& message_type,
               const detail::type_description& reply_type)
    : request_type{message_type, reply_type},
      local_message(local_type_of(message_type)),
      local_reply(local_type_of(reply_type)),
      completeness(durable::check_complete(message_type)) {
    if (completeness)
      completeness = durable::check_complete(reply_type);
    const durable::request_types types{local_message, local_reply};
    metadata = {types.full, types.compact};
  }

  const durable::stored_type& local_message;
  const durable::stored_type& local_reply;
  result<void> completeness;
  request_metadata metadata;
};

} // namespace api

class durable_entities::state {
public:
  /// Without `hosted`, the handle only sends requests.
  state(const client& store, std::string set_name, std::shared_ptr<api::durable_host> hosted = {},
        api::shared_set::membership membership = {})
    : process(client::state::state_of(store)),
      name(std::move(set_name)),
      shared(process->sharding().shared_durable_set(process, name)),
      host(std::move(hosted)),
      host_set(std::move(membership)) {
    // nop
  }
  ~state() {
    if (actors::process_exit::is_forked_child()) {
      std::ignore = filler.release(); // Its thread doesn't exist here.
      return;
    }
    filler.reset();
    if (host == nullptr) {
      shared->remove_caller();
      return;
    }
    shared->remove_host(host_set);
    host->close();
  }

  api::shared_set::membership set() const {
    return host != nullptr ? host_set : shared->current();
  }

  /// Adds this handle's experience with the type's references.
  api::request_metadata metadata_of(const api::caller_types& type) const {
    auto out = type.metadata;
    if (!out.compact.empty()) {
      const std::lock_guard guard{mutex_};
      auto& known = reference_use_[&type];
      if (known == nullptr)
        known = std::make_shared<durable::reference_use>();
      out.use = known;
    }
    return out;
  }

  /// Returns a handle of the set that holds an index, and connects on first use. Blocks.
  result<const durable_entities*> index_set(std::string_view index) {
    const std::lock_guard guard{indexes_mutex};
    if (const auto found = indexes.find(index); found != indexes.end())
      return &found->second;
    auto connected = connect(client{process}, durable::index_set_name(name, index));
    if (!connected)
      return connected.error();
    return &indexes.emplace(index, std::move(*connected)).first->second;
  }

  const std::shared_ptr<client::state> process;
  const std::string name;
  const std::shared_ptr<api::shared_set> shared;
  const std::shared_ptr<api::durable_host> host;
  const api::shared_set::membership host_set;
  std::mutex indexes_mutex;
  /// By name. A host leaves these sets last, so it never changes a state without them.
  std::map<std::string, durable_entities, std::less<>> indexes;
  std::unique_ptr<api::index_filler> filler; ///< Null unless the host has indexes.

private:
  mutable std::mutex mutex_;
  mutable std::map<const api::caller_types*, std::shared_ptr<durable::reference_use>>
    reference_use_;
};

namespace {

result<durable::reply_record> to_reply_record(const result<std::string>& response) {
  if (!response)
    return response.error();
  auto record = durable::read_record<durable::reply_record>(*response);
  if (!record)
    return make_error(
      errc::outcome_unknown,
      "The reply is not from a durable entity. All processes that join under this name must use quorate::durable_entities.");
  return record;
}

/// Returns the handler's reply, or any error.
result<std::string> content_of(const result<std::string>& response) {
  const auto record = to_reply_record(response);
  if (!record)
    return record.error();
  std::string content{record->content.view()};
  if (record->code != 0)
    return error{static_cast<errc>(record->code), std::move(content)};
  return content;
}

result<json_reply> to_json_reply(const result<std::string>& response) {
  const auto record = to_reply_record(response);
  if (!record)
    return record.error();
  std::string content{record->content.view()};
  if (record->code != 0)
    return json_reply{{}, {static_cast<errc>(record->code), std::move(content)}};
  return json_reply{std::move(content)};
}

/// Passes the owner's encoded `reply_record` to `done`.
void start_request(const durable_entities::state& target, std::string key,
                   result<std::string> message, const api::request_metadata& metadata,
                   request_options options, client::callback<std::string> done) {
  const auto scope = target.set()->enter_request();
  if (const auto valid = message ? durable::check_request_keys(key, options.idempotency_key)
                                 : message.error();
      !valid)
    return api::run_completion<std::string>(std::move(done), valid.error());
  if (const auto valid = durable::check_caller(options.caller); !valid)
    return api::run_completion<std::string>(std::move(done), valid.error());
  if (const auto allowed = api::check_outside_handler(target.name); !allowed)
    return api::run_completion<std::string>(std::move(done), allowed.error());
  const auto& process = target.process->sharding();
  if (options.timeout.count() <= 0)
    options.timeout = process.options().request_timeout;
  std::make_shared<api::pending_request>(
    api::pending_request::destination{target.host_set, process.shard_call_host(), std::move(key),
                                      target.host == nullptr ? target.shared : nullptr},
    std::move(*message), metadata, options, std::move(done))
    ->start(options.on_start);
}

result<void> check_request_set(std::string_view addressed, const std::string& used) {
  if (addressed != used)
    return make_error(errc::invalid_argument, "The request is for the set '"
                                                + std::string{addressed}
                                                + "', but was sent through '" + used + "'.");
  return {};
}

api::broadcaster broadcaster_of(const durable_entities& set) {
  return [&set](const auto&... arguments) { return set.send_to_all(arguments...); };
}

/// `host` outlives its filler, so the filler's own handle doesn't keep it alive.
void start_index_filler(durable_entities::state& host,
                        const std::vector<api::index_type>& indexes) {
  const auto handle = std::make_shared<durable_entities>(
    std::shared_ptr<durable_entities::state>{std::shared_ptr<void>{}, &host});
  api::index_filler::settings options{
    host.name, host.process->sharding().shard_call_host()->process_name(),
    [handle](const auto&... arguments) { return handle->send_to_all(arguments...); }};
  for (const auto& index : indexes)
    options.indexes.push_back({std::string{index.name}, index.key_layout,
                               broadcaster_of(host.indexes.find(index.name)->second)});
  options.log = [hosted = host.host](const error& line) { hosted->log_index(line); };
  host.filler = std::make_unique<api::index_filler>(client{host.process}, std::move(options));
}

result<std::shared_ptr<durable_entities::state>> join_as_caller(const client& store,
                                                                const std::string& name,
                                                                shards_options layout) {
  layout.hash = shard_hash::mixed;
  layout.weight = 0;
  for (const auto& allowed : {shards::state::check_options(name, layout), api::check_may_block()})
    if (!allowed)
      return allowed.error();
  auto handle = std::make_shared<durable_entities::state>(store, name);
  if (const auto joined = handle->shared->add_caller(layout); !joined)
    return joined.error();
  return handle;
}

} // namespace

result<std::shared_ptr<durable_entities::state>> api::connect_durable_caller(
  const client& store, const std::string& set) {
  return join_as_caller(store, set, {});
}

void api::send_raw_request(const durable_entities::state& target, std::string key,
                           std::string message, const request_options& options,
                           client::callback<std::string> done) {
  start_request(target, std::move(key), std::move(message), {}, options,
                [callback = std::move(done)](const result<std::string>& response) {
                  callback(content_of(response));
                });
}

result<void> api::check_durable_options(const durable_options& options) {
  const auto refuse = [](const char* rule) {
    return make_error(errc::invalid_argument, std::string{"durable_options::"} + rule);
  };
  if (options.idle_timeout.count() < 0)
    return refuse("idle_timeout must not be negative.");
  if (options.staged_bytes_max == 0)
    return refuse("staged_bytes_max must be greater than zero.");
  if (options.crashes_max <= durable::crash_guard::crashes_to_find_suspects)
    return refuse("crashes_max must be at least 3.");
  if (options.idempotency_retention.count() != 0
      && options.idempotency_retention < std::chrono::seconds{1})
    return refuse("idempotency_retention must be zero, or at least one second.");
  if (options.first_backoff.count() <= 0 || options.longest_backoff < options.first_backoff)
    return refuse("first_backoff must be greater than zero, and at most longest_backoff.");
  if (options.history.bytes_max > history_options::bytes_limit)
    return refuse("history.bytes_max is limited to 1 GiB.");
  return {};
}

result<std::string> api::to_local_reply(const durable::stored_type& type,
                                        const result<std::string>& response) {
  auto content = content_of(response);
  if (!content)
    return content;
  auto local = type.read(*content);
  return local && !local->bytes.empty() ? std::move(local->bytes) : std::move(*content);
}

void detail::post_failure(const client& store, error failure, std::function<void(error)> done) {
  const api::request_scope scope{client::state::state_of(store)->handle()};
  api::run_completion<void>(
    [callback = std::move(done)](const result<void>& failed) { callback(failed.error()); },
    std::move(failure));
}

// NOLINTNEXTLINE(misc-no-recursion): the set of an index has no index.
result<durable_entities> durable_entities::join_program(const client& store,
                                                        const std::string& name,
                                                        detail::durable_program program,
                                                        const durable_options& options) {
  if (const auto valid = api::check_durable_options(options); !valid)
    return valid.error();
  if (options.shards.weight == 0) {
    auto caller = join_as_caller(store, name, options.shards);
    return caller ? result<durable_entities>{durable_entities{std::move(*caller)}} : caller.error();
  }
  auto layout = options.shards;
  layout.hash = shard_hash::mixed;
  layout.count = api::shard_count_of(options);
  if (const auto valid = shards::state::check_options(name, layout); !valid)
    return valid.error();
  const auto cluster = options.database != nullptr
                         ? api::prepare_hosting(store, name, *options.database)
                         : fingerprint{};
  if (!cluster)
    return cluster.error();
  const auto indexes = program.indexes;
  const auto host = std::make_shared<api::durable_host>(client::state::state_of(store), name,
                                                        std::move(program), options, *cluster);
  const auto set = shards::state::make(store, name, host->callbacks(), layout, false);
  if (!set)
    return set.error();
  if (const auto registered = host->register_types(store); !registered)
    return registered.error();
  decltype(state::indexes) index_sets;
  for (const auto& index : indexes) {
    auto joined = join_program(store, durable::index_set_name(name, index.name),
                               api::index_program_of(index), api::index_options_of(options));
    if (!joined)
      return api::explain_index_failure(index, joined.error());
    index_sets.emplace(index.name, std::move(*joined));
  }
  if (const auto announced = api::announce_hooks(store, name, indexes,
                                                 host->handlers().has_hooks());
      !announced)
    return announced.error();
  if (const auto timed = host->read_cluster_time(store); !timed)
    return timed.error();
  (*set)->calls()->set_counter_source([weak = std::weak_ptr{host}](std::vector<counter>& counters) {
    if (const auto alive = weak.lock())
      alive->add_counters(counters);
  });
  (*set)->calls()->set_cancellation_observer(host->cancellation_observer());
  host->schedule_health_report(*set);
  (*set)->set_drain_callback(host->drain_callback());
  (*set)->declare_fenced();
  if (options.database != nullptr)
    (*set)->qualify();
  auto handle = std::make_shared<state>(store, name, host, *set);
  handle->indexes = std::move(index_sets);
  if (const auto joined = handle->shared->add_host(*set); !joined)
    return joined.error();
  host->publish_exposed_messages(**set);
  if (!indexes.empty())
    start_index_filler(*handle, indexes);
  return durable_entities{std::move(handle)};
}

result<durable_entities> durable_entities::connect(const client& store, const std::string& name,
                                                   std::uint32_t shard_count) {
  durable_options options;
  options.shards.count = shard_count;
  options.shards.weight = 0;
  return join_program(store, name, {}, options);
}

durable_entities::durable_entities(std::shared_ptr<state> implementation)
  : state_(std::move(implementation)) {
  // nop
}

durable_entities::durable_entities(durable_entities&&) noexcept = default;
durable_entities& durable_entities::operator=(durable_entities&&) noexcept = default;
durable_entities::~durable_entities() = default;

void durable_entities::drain() {
  if (state_->host == nullptr)
    return;
  if (state_->filler != nullptr)
    state_->filler->stop();
  state_->host_set->drain(true);
  std::unique_lock lock{state_->indexes_mutex};
  std::vector<std::shared_ptr<state>> indexes;
  for (const auto& [index_name, set] : state_->indexes)
    indexes.push_back(set.state_);
  lock.unlock();
  for (const auto& each : indexes)
    if (each->host != nullptr)
      each->host_set->drain(true);
}

const shards& durable_entities::sharding() const noexcept {
  return state_->shared->view_of(state_->set());
}

const detail::request_type& detail::make_request_type(const type_description& message,
                                                      const type_description& reply) {
  return *new api::caller_types{message, reply}; // Requests may outlive the statics' destruction.
}

void durable_entities::send(std::string key, const detail::request_type& sent,
                            result<std::string> message, const request_options& options,
                            client::callback<std::string> done) const {
  const auto& type = static_cast<const api::caller_types&>(sent);
  if (!type.completeness)
    message = type.completeness.error();
  if (message && !options.idempotency_key.empty())
    message = type.local_message.canonical(std::move(*message));
  start_request(*state_, std::move(key), std::move(message), state_->metadata_of(type), options,
                [&type, callback = std::move(done)](const result<std::string>& reply) {
                  callback(api::to_local_reply(type.local_reply, reply));
                });
}

result<std::string> durable_entities::send_and_wait(std::string key,
                                                    const detail::request_type& type,
                                                    result<std::string> message,
                                                    const request_options& options) const {
  if (const auto allowed = api::check_outside_handler(name()); !allowed)
    return allowed.error();
  return api::call_and_wait<std::string>(
    [&](auto done) { send(std::move(key), type, std::move(message), options, std::move(done)); });
}

std::vector<result<std::string>> durable_entities::send_to_all(
  const std::vector<std::string>& keys, const detail::request_type& type,
  const result<std::string>& message, const request_options& options) const {
  if (const auto allowed = api::check_outside_handler(name()); !allowed)
    return {keys.size(), allowed.error()};
  return api::send_concurrently<std::string>(keys.size(), [&](std::size_t index, const auto& done) {
    send(keys[index], type, message, options, done);
  });
}

result<detail::index_entries> durable_entities::list_entries(const detail::index_bounds& range,
                                                             const page_options& options) const {
  using std::chrono::steady_clock;
  const client store{state_->process};
  const auto deadline = steady_clock::now()
                        + clamp_timeout(options.timeout.count() > 0
                                          ? options.timeout
                                          : state_->process->sharding().options().request_timeout);
  const auto may_wait = [deadline] { return steady_clock::now() < deadline; };
  auto ready = api::check_outside_handler(name());
  if (ready)
    ready = check_request_set(range.set, name());
  if (ready)
    ready = api::await_index(store, durable::index_set_name(name(), range.index),
                             {range.key_layout, options.allows_stale}, may_wait);
  const auto partitions = ready ? state_->index_set(range.index) : ready.error();
  if (!partitions)
    return partitions.error();
  auto rest = options;
  rest.timeout = std::max(
    std::chrono::milliseconds{1},
    std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_clock::now()));
  return api::read_index(broadcaster_of(**partitions), range, rest);
}

result<std::string> durable_entities::for_set(std::string_view set,
                                              result<std::string> message) const {
  if (const auto valid = check_request_set(set, name()); !valid)
    return valid.error();
  return message;
}

void durable_entities::request_json(const std::string& key, const std::string& message,
                                    std::string_view json, const request_options& options,
                                    client::callback<json_reply> done) const {
  start_request(
    *state_, key,
    kv::write_envelope(
      {kv::envelope_kind::json_request, {}, {}, {}, shared_bytes::copy_of(json), message}),
    {}, options, [callback = std::move(done)](const result<std::string>& reply) {
      if (callback)
        callback(to_json_reply(reply));
    });
}

result<json_reply> durable_entities::request_json(const std::string& key,
                                                  const std::string& message, std::string_view json,
                                                  const request_options& options) const {
  if (const auto allowed = api::check_outside_handler(name()); !allowed)
    return allowed.error();
  return api::call_and_wait<json_reply>(
    [&](auto done) { request_json(key, message, json, options, std::move(done)); });
}

std::vector<exposed_message> durable_entities::exposed_messages() const {
  return state_->host != nullptr ? state_->host->handlers().exposed().describe()
                                 : std::vector<exposed_message>{};
}

result<message_exposure> durable_entities::find_exposure(const std::string& message) const {
  const auto hosts = api::hosted_messages::read(client{state_->process}, name());
  return hosts ? result<message_exposure>{hosts->exposure_of(message)} : hosts.error();
}

result<request_fault> durable_entities::diagnose_request(const std::string& key,
                                                         const std::string& message,
                                                         std::string_view json,
                                                         const error& failure) const {
  if (failure.code != errc::malformed && !api::is_field_error(failure))
    return request_fault::other;
  const auto hosts = api::hosted_messages::read(client{state_->process}, name());
  if (!hosts)
    return hosts.error();
  const auto owner = sharding().owner(sharding().shard_of(key));
  if (hosts->is_accepted_by_other_release(owner ? owner->process : "", message, json))
    return request_fault::rolling_upgrade;
  return failure.code == errc::malformed && hosts->exposure_of(message) == message_exposure::none
           ? request_fault::unknown_message
           : request_fault::other;
}

const std::string& durable_entities::name() const noexcept {
  return state_->name;
}

} // namespace quorate
