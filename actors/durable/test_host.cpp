// Runs a `durable::engine` on a store in memory, for quorate/testing/durable_set.hpp.
#include "quorate/node_options.hpp"
#include "quorate/testing/durable_set.hpp"
#include "messages/membership.hpp"
#include "actors/durable/durable_entities.hpp"
#include "actors/durable/durable_host.hpp"
#include "actors/durable/items.hpp"
#include "actors/durable/test_peers.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace quorate::testing {

class durable_set_base::host {
public:
  host(const std::string& name, detail::durable_program program, durable_options options)
    : peers(name, store),
      handlers_(name, std::move(program)),
      keys_(name),
      engine_((options.shards.count = 1, options.database = nullptr,
               api::engine_options_of(name, options)),
              base::random{1}) {
    handlers_.use_local_types().value();
    if (const auto valid = api::check_durable_options(options); !valid)
      problems.push_back(valid.error());
    store.set_time(now_.wall_ms);
    engine_.set_time(now_);
    engine_.acquire(
      0, store.write({{}, {txns::put(sharding::shard_keys{name}.ownership_key(0), "test")}, {}}));
    settle();
  }

  const std::string& name() const noexcept {
    return handlers_.set();
  }

  /// Without a timeout, the request doesn't wait.
  shared_outcome request(const std::string& key, const message_type& type,
                         const result<std::string>& message, const request_options& options) {
    if (!message)
      return outcome_of(message);
    const auto& id = options.only_reads ? std::string{} : options.idempotency_key;
    const auto timeout_ms = api::clamp_job_duration_ms(options.timeout);
    const durable::call_id call{++last_number_};
    pending_call pending{&type.reply};
    auto accepted = handlers_.accept(
      {{id, id.empty() ? *message : api::local_type_of(type.message).canonical(*message)},
       {now_.wall_ms, timeout_ms != 0 ? call.value : 0},
       options.only_reads},
      durable::request_types{api::local_type_of(type.message), api::local_type_of(type.reply)}.full,
      pending.form);
    if (!accepted)
      return outcome_of(problems.emplace_back(accepted.error()));
    accepted->caller = durable::caller_info{options.caller.empty() ? caller : options.caller}
                         .name();
    requests_.emplace(call, pending);
    wait_ends_ms_.insert(now_.wall_ms + timeout_ms);
    engine_.request(call, key, std::move(*accepted),
                    now_.steady_ms + timeout_ms + durable::wait_margin_ms);
    settle();
    return pending.outcome;
  }

  shared_outcome ask(const std::string& key, kv::envelope question) {
    if (const auto valid = durable::check_request_keys(key, {}); !valid)
      return outcome_of(valid.error());
    if (question.sender_set == handlers_.set())
      return outcome_of(
        make_error(errc::invalid_argument, "The sender must belong to another set."));
    question.question_id = std::to_string(++last_number_);
    auto out = questions_[question.question_id] = outcome_of(std::nullopt);
    peers.send(key, std::move(question));
    settle();
    return out;
  }

  static shared_outcome outcome_of(std::optional<result<std::string>> value) {
    return std::make_shared<shared_outcome::element_type>(std::move(value));
  }

  bool reply(const std::string& key, const message_type& type, const result<std::string>& outcome,
             const std::string& sender) {
    const auto sent = peers.reply(key, type, outcome, sender);
    if (!sent)
      problems.push_back(sent.error());
    settle();
    return static_cast<bool>(sent);
  }

  void advance(std::uint64_t duration_ms) {
    for (const auto end_ms = now_.wall_ms + duration_ms; now_.wall_ms < end_ms; settle()) {
      wait_ends_ms_.erase(wait_ends_ms_.begin(), wait_ends_ms_.upper_bound(now_.wall_ms));
      auto next_ms = wait_ends_ms_.empty() ? end_ms : std::min(end_ms, *wait_ends_ms_.begin());
      for (const auto kind : {durable_item_kind::reminder, durable_item_kind::message})
        for (const auto& each : items(kind, {}))
          if (each.time_ms > now_.wall_ms)
            next_ms = std::min(next_ms, each.time_ms);
      engine_.set_time(now_ = {now_.steady_ms + (next_ms - now_.wall_ms), next_ms});
      store.set_time(now_.wall_ms);
    }
  }

  std::vector<durable_item> items(durable_item_kind kind, const std::string& key) const {
    const auto listed = api::folder_of(kind);
    return api::items_in(store.read(durable::range_of(keys_, listed, key)), keys_, listed,
                         [this](std::string_view stored) { return handlers_.layout_of(stored); });
  }

  std::string stored_state(const std::string& key) const {
    const auto* found = store.content().find_content(keys_.key(durable::folder::state, key));
    return std::string{found != nullptr ? found->value.view() : ""};
  }

  std::vector<std::pair<std::string, std::string>> stored_rows(std::string_view table_name,
                                                               const std::string& key) const {
    const auto prefix = keys_.rows(key) + durable::table_prefix(table_name);
    std::vector<std::pair<std::string, std::string>> out;
    for (const auto& record : store.read(kv::prefix_range(prefix)))
      out.emplace_back(record.key.substr(prefix.size()), record.value.view());
    return out;
  }

  api::test_store store;
  api::test_peers peers;
  std::vector<error> problems;
  std::vector<std::string> log;
  std::string caller;

private:
  struct pending_call {
    const detail::type_description* reply = nullptr;
    durable::reply_form form{};
    shared_outcome outcome = outcome_of(std::nullopt);
  };

  void on_reply(durable::call_id call, const result<shared_bytes>& stored) {
    const auto pending = requests_.extract(call).mapped();
    *pending.outcome = api::to_local_reply(
      durable::stored_type{*pending.reply},
      stored ? handlers_.messages().reply_in(pending.form, stored->view()) : stored.error());
  }

  /// Passes new keys to the engine's watches, and to the peers.
  void publish_writes() {
    const auto created = store.take_created();
    for (const auto& record : created)
      for (const auto& watch : watches_)
        if (record.key >= watch.keys.from && record.key < watch.keys.to)
          engine_.on_watch(watch.id, kv::watch_batch{watch.id, {{false, record, {}}}});
    peers.receive(created);
    for (const auto& reply : std::exchange(peers.replies, {}))
      if (const auto asked = questions_.extract(reply.question_id)) {
        std::string content{reply.content.view()};
        *asked.mapped() = reply.code == 0
                            ? result<std::string>{std::move(content)}
                            : error{static_cast<errc>(reply.code), std::move(content)};
      }
  }

  durable::handler_result run_handler(durable::invocation input) {
    input.has_seeded_random = true;
    try {
      auto out = handlers_.run(input);
      if (out.wait_delay_ms)
        wait_ends_ms_.insert(now_.wall_ms + *out.wait_delay_ms);
      return out;
    } catch (...) { // `run` catches only a `std::exception`.
      return {make_error(errc::handler_failed)};
    }
  }

  void settle() {
    constexpr std::size_t steps_max = 1'000'000;
    for (std::size_t step = 0;; ++step) {
      if (step == steps_max)
        abort_with(make_error(errc::deadline_exceeded,
                              "The handlers keep sending messages, or setting due reminders."));
      publish_writes();
      while (const auto next = engine_.next_invocation())
        engine_.finished(next->activation, run_handler(*next));
      auto effects = engine_.take_effects();
      for (const auto& [call, reply] : effects.replies)
        on_reply(call, reply);
      for (const auto& call : effects.committed_calls)
        log.insert(log.end(), call->log.begin(), call->log.end());
      for (auto& each : effects.problems)
        if (!each.key.empty() || each.reason.code != errc::key_absent) // No other set has a host.
          problems.push_back(std::move(each.reason));
      watches_.insert(watches_.end(), effects.opened_watches.begin(), effects.opened_watches.end());
      for (const auto& [id, request] : effects.requests)
        engine_.on_reply(id, store.serve(request));
      if (effects.requests.empty() && !engine_.has_runnable())
        return;
    }
  }

  api::handler_table handlers_;
  const durable::set_keys keys_;
  durable::engine engine_;
  durable::instant now_{1, 1'893'456'000'000};
  std::vector<kv::watch_begin> watches_;
  std::uint64_t last_number_ = 0;
  std::map<durable::call_id, pending_call> requests_;
  std::map<std::string, shared_outcome> questions_; ///< By their ids.
  std::set<std::uint64_t> wait_ends_ms_;            ///< Wall times at which `advance` must stop.
};

durable_set_base::durable_set_base(const std::string& name, detail::durable_program program,
                                   const durable_options& options)
  : host_(std::make_unique<host>(name, std::move(program), options)) {
  // nop
}

durable_set_base::durable_set_base(durable_set_base&&) noexcept = default;
durable_set_base& durable_set_base::operator=(durable_set_base&&) noexcept = default;
durable_set_base::~durable_set_base() = default;

void durable_set_base::advance(std::chrono::milliseconds duration) {
  host_->advance(api::clamp_job_duration_ms(duration));
}

std::vector<durable_item> durable_set_base::items(durable_item_kind kind,
                                                  const std::string& key) const {
  return host_->items(kind, key);
}

const std::vector<sent_message<std::string>>& durable_set_base::jobs() const noexcept {
  return host_->peers.jobs;
}

const std::vector<sent_message<std::string>>& durable_set_base::messages() const noexcept {
  return host_->peers.messages;
}

const std::vector<error>& durable_set_base::problems() const noexcept {
  return host_->problems;
}

const std::vector<std::string>& durable_set_base::log() const noexcept {
  return host_->log;
}

std::vector<std::pair<std::string, std::string>> durable_set_base::stored_rows(
  std::string_view table_name, const std::string& key) const {
  return host_->stored_rows(table_name, key);
}

void durable_set_base::set_caller(std::string name) {
  host_->caller = std::move(name);
}

result<std::string> durable_set_base::run_request(const std::string& key, const message_type& type,
                                                  const result<std::string>& message,
                                                  const std::string& idempotency_key) {
  return host_->request(key, type, message, {idempotency_key})->value();
}

result<std::string> durable_set_base::run_question(const std::string& key, const message_type& type,
                                                   const result<std::string>& message,
                                                   const std::string& sender,
                                                   const std::string& sender_set) {
  return begin_question(key, type, message, sender, sender_set)
    ->value_or(make_error(errc::deadline_exceeded, "The message waits for another attempt."));
}

durable_set_base::shared_outcome durable_set_base::begin_request(const std::string& key,
                                                                 const message_type& type,
                                                                 const result<std::string>& message,
                                                                 const request_options& options) {
  auto limited = options;
  if (limited.timeout.count() <= 0)
    limited.timeout = node_options{}.deadline;
  return host_->request(key, type, message, limited);
}

durable_set_base::shared_outcome durable_set_base::begin_question(
  const std::string& key, const message_type& type, const result<std::string>& message,
  const std::string& sender, const std::string& sender_set) {
  if (!message)
    return host::outcome_of(message);
  return host_->ask(key, {kv::envelope_kind::question, sender_set, sender, type.message.layout,
                          *message, type.message.tag});
}

bool durable_set_base::run_reply(const std::string& key, const message_type& type,
                                 const result<std::string>& reply, const std::string& sender) {
  return host_->reply(key, type, reply, sender);
}

result<void> durable_set_base::check_set(std::string_view set) const {
  return api::check_request_set(set, host_->name());
}

std::string durable_set_base::stored_state(const std::string& key) const {
  return host_->stored_state(key);
}

} // namespace quorate::testing
