// Runs a `durable::engine` on a store in memory, for quorate/testing/durable_set.hpp.
#include "quorate/testing/durable_set.hpp"
#include "api/durable/durable_host.hpp"
#include "api/durable/items.hpp"
#include "api/queues/queue_requests.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/queues/records.hpp"

#include <algorithm>

namespace quorate::testing {

class durable_set_base::host {
public:
  host(const std::string& name, detail::durable_program program, durable_options options)
    : handlers_(name, std::move(program)),
      keys_(name),
      engine_((options.shards.count = 1, api::engine_options_of(name, options)), base::random{1}) {
    problems = handlers_.use_local_types().value();
    store_.enable_history();
    engine_.set_time(now_);
    engine_.acquire(0, put(sharding::shard_keys{name}.ownership_key(0), "test"));
    settle();
  }

  result<std::string> request(const std::string& key, const std::string& message,
                              const std::string& idempotency_key) {
    durable::reply_form form;
    auto accepted = handlers_.accept(
      durable::write_record(durable::request_record{idempotency_key, message}), {}, form);
    engine_.request({}, key, std::move(accepted).value(), durable::never);
    settle();
    const auto reply = std::exchange(reply_, std::nullopt).value();
    if (!reply)
      return reply.error();
    const auto record = durable::read_record<durable::reply_record>(reply->view()).value();
    return to_outcome(record.code, record.content);
  }

  result<std::string> ask(const std::string& key, const std::string& message,
                          const std::string& sender) {
    deliver(key, {kv::envelope_kind::question, sending_set, sender, {}, message});
    const auto reply = std::exchange(answer_, std::nullopt);
    return reply ? to_outcome(reply->code, reply->content)
                 : make_error(errc::deadline_exceeded, "The message waits for another attempt.");
  }

  void deliver(const std::string& key, const kv::envelope& message) {
    answer_.reset();
    put(keys_.key(durable::folder::inbox, key,
                  durable::message_id(store_.current_revision(), UINT64_MAX, 0)),
        kv::write_envelope(message));
    settle();
  }

  void advance(std::uint64_t duration_ms) {
    for (const auto end_ms = now_.wall_ms + duration_ms; now_.wall_ms < end_ms; settle()) {
      auto next_ms = end_ms;
      for (const auto kind : {durable_item_kind::reminder, durable_item_kind::message})
        for (const auto& each : items(kind, {}))
          if (each.time_ms > now_.wall_ms)
            next_ms = std::min(next_ms, each.time_ms);
      engine_.set_time(now_ = {now_.steady_ms + (next_ms - now_.wall_ms), next_ms});
    }
  }

  std::vector<durable_item> items(durable_item_kind kind, const std::string& key) const {
    const auto listed = api::folder_of(kind);
    std::vector<kv::record> records;
    for (auto rest = durable::range_of(keys_, listed, key); !kv::is_empty(rest);) {
      const auto page = store_.range(txns::key_value_query(rest)).value();
      records.insert(records.end(), page.records.begin(), page.records.end());
      rest.from = page.has_more ? page.records.back().key + '\0' : rest.to;
    }
    return api::items_in(records, keys_, listed,
                         [this](std::string_view stored) { return handlers_.layout_of(stored); });
  }

  std::string stored_state(const std::string& key) const {
    const auto* found = store_.find_content(keys_.key(durable::folder::state, key));
    return std::string{found != nullptr ? found->value.view() : ""};
  }

  static constexpr const char* sending_set = "_test";

  std::vector<sent_message<std::string>> messages;
  std::vector<sent_message<std::string>> jobs;
  std::vector<error> problems;

private:
  static result<std::string> to_outcome(std::uint16_t code, const shared_bytes& content) {
    std::string text{content.view()};
    if (code != 0)
      return error{static_cast<errc>(code), std::move(text)};
    return text;
  }

  revision put(std::string key, std::string value) {
    return execute(txns::single_block_txn({{}, {txns::put(std::move(key), std::move(value))}, {}}))
      .at_revision;
  }

  kv::change_result execute(const kv::change& change) {
    auto out = store_.execute(change);
    const auto* transaction = std::get_if<kv::txn>(&change);
    if (transaction == nullptr)
      return out;
    for (const auto& block : transaction->blocks)
      for (const auto& step : block.then)
        if (const auto* written = std::get_if<kv::put_step>(&step))
          if (const auto* now = store_.find_content(written->key);
              now != nullptr && now->create_revision == out.at_revision)
            on_created({written->key, written->value, out.at_revision, out.at_revision});
    return out;
  }

  /// Records a job or a message, and notifies the engine's watch of its inbox.
  void on_created(const kv::record& created) {
    const auto& key = created.key;
    if (const auto job = queues::parse_key(key); job && job->kind == queues::key_kind::waiting)
      return jobs.push_back({job->queue, job->name,
                             std::string{queues::parse_job_record(created.value.view())->value}});
    for (const auto& watch : watches_)
      if (key >= watch.keys.from && key < watch.keys.to)
        engine_.on_watch(watch.id, kv::watch_batch{watch.id, {{false, created, {}}}});
    const auto start = std::min(key.size(), kv::entity_keys.size());
    const auto set = kv::unescape_name(key.substr(start, key.find('/', start) - start));
    const auto receiver = durable::set_keys{set.value_or("")}.entity_of(durable::folder::inbox,
                                                                        key);
    if (!receiver)
      return;
    const auto opened = durable::read_delivery(created.value).open();
    if (*set == sending_set)
      answer_ = opened;
    else if (opened.sender_set == handlers_.set() && opened.kind != kv::envelope_kind::entity_reply)
      messages.push_back({*set, *receiver, std::string{opened.content.view()}});
  }

  kv::store_reply run(const sharding::request& request) {
    if (const auto* change = std::get_if<kv::change>(&request.content))
      return execute(*change);
    const auto& query = std::get<kv::store_request>(request.content);
    if (const auto* range = std::get_if<kv::range_request>(&query))
      return kv::range_reply{store_.range(range->query).value(), store_.current_revision()};
    return kv::txn_read_reply{
      store_.execute_read_only_txn(std::get<kv::txn_read_request>(query).transaction).value(),
      store_.current_revision()};
  }

  void settle() {
    constexpr std::size_t steps_max = 1'000'000;
    for (std::size_t step = 0;; ++step) {
      if (step == steps_max)
        abort_with(make_error(errc::deadline_exceeded,
                              "The handlers keep sending messages, or setting due reminders."));
      while (const auto next = engine_.next_invocation())
        engine_.finished(next->activation, handlers_.run(*next));
      auto effects = engine_.take_effects();
      for (auto& [call, reply] : effects.replies)
        reply_ = std::move(reply);
      for (auto& each : effects.problems)
        if (!each.key.empty() || each.reason.code != errc::key_absent) // No other set has a host.
          problems.push_back(std::move(each.reason));
      watches_.insert(watches_.end(), effects.opened_watches.begin(), effects.opened_watches.end());
      for (const auto& [id, request] : effects.requests)
        engine_.on_reply(id, run(request));
      if (effects.requests.empty() && !engine_.has_runnable())
        return;
    }
  }

  api::handler_table handlers_;
  const durable::set_keys keys_;
  kv::store store_;
  durable::engine engine_;
  durable::instant now_{1, 1'893'456'000'000};
  std::vector<kv::watch_begin> watches_;
  std::optional<result<shared_bytes>> reply_;
  std::optional<kv::envelope> answer_;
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
  return host_->jobs;
}

const std::vector<sent_message<std::string>>& durable_set_base::messages() const noexcept {
  return host_->messages;
}

const std::vector<error>& durable_set_base::problems() const noexcept {
  return host_->problems;
}

result<std::string> durable_set_base::run_request(const std::string& key,
                                                  const result<std::string>& message,
                                                  const std::string& idempotency_key) {
  return message ? host_->request(key, *message, idempotency_key) : message;
}

result<std::string> durable_set_base::run_question(const std::string& key,
                                                   const result<std::string>& message,
                                                   const std::string& sender) {
  return message ? host_->ask(key, *message, sender) : message;
}

void durable_set_base::run_reply(const std::string& key, const detail::type_description& question,
                                 const result<std::string>& reply, const std::string& sender) {
  host_->deliver(key, {kv::envelope_kind::entity_reply,
                       host::sending_set,
                       sender,
                       {},
                       reply ? *reply : reply.error().message,
                       question.tag,
                       static_cast<std::uint16_t>(reply ? errc::none : reply.error().code)});
}

std::string durable_set_base::stored_state(const std::string& key) const {
  return host_->stored_state(key);
}

} // namespace quorate::testing
