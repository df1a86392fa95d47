// Runs the sets and the workers of quorate/testing/durable_testbed.hpp on one store and one clock.
#include "quorate/node_options.hpp"
#include "quorate/testing/durable_testbed.hpp"
#include "actors/durable/index_set.hpp"
#include "actors/durable/test_peers.hpp"
#include "actors/durable/test_set.hpp"
#include "actors/durable/test_workers.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace quorate::testing {

class durable_testbed::host {
public:
  host() {
    context.store.set_time(context.now.wall_ms);
  }

  void add_set(const std::string& name, detail::durable_program&& program,
               const durable_options& options) {
    if (!names.insert(name).second)
      abort_with(make_error(errc::invalid_argument, "The set '" + name + "' is hosted twice."));
    sets_.try_emplace(name, context, name, std::move(program), options);
    settle();
  }

  result<api::test_set*> find(std::string_view set) {
    if (const auto found = sets_.find(set); found != sets_.end())
      return &found->second;
    return make_error(errc::invalid_argument,
                      "The test doesn't host the set '" + std::string{set} + "'.");
  }

  /// Without a timeout, the request doesn't wait.
  shared_outcome request(std::string_view set, const std::string& key,
                         const detail::request_type& type, const result<std::string>& message,
                         const request_options& options, client::callback<std::string> done) {
    auto out = outcome_of(std::nullopt);
    auto finish = [out, done = std::move(done)](const result<std::string>& reply) {
      *out = reply;
      if (done)
        done(reply);
    };
    const auto target = message ? find(set) : message.error();
    if (!target) {
      finish(target.error());
      return out;
    }
    const auto waiter = (*target)->request(key, type, *message, options, std::move(finish));
    settle();
    if (!*out && options.timeout.count() <= 0) {
      (*target)->stop_waiting(key, waiter);
      settle();
    }
    return out;
  }

  shared_outcome ask(std::string_view set, const std::string& key, kv::envelope question) {
    if (const auto valid = durable::check_request_keys(key, {}); !valid)
      return outcome_of(valid.error());
    if (names.contains(question.sender_set))
      return outcome_of(
        make_error(errc::invalid_argument, "The sender must belong to another set."));
    question.question_id = std::to_string(++context.last_number);
    auto out = questions_[question.question_id] = outcome_of(std::nullopt);
    peers.send(set, key, std::move(question));
    settle();
    return out;
  }

  static shared_outcome outcome_of(std::optional<result<std::string>> value) {
    return std::make_shared<shared_outcome::element_type>(std::move(value));
  }

  /// Moves the clock to the next event, but not beyond `end_ms`.
  void advance_once(std::uint64_t end_ms) {
    auto& [steady_ms, wall_ms] = context.now;
    auto& wait_ends_ms = context.wait_ends_ms;
    wait_ends_ms.erase(wait_ends_ms.begin(), wait_ends_ms.upper_bound(wall_ms));
    auto next_ms = std::min(
      {end_ms, workers.due_ms(), wait_ends_ms.empty() ? end_ms : *wait_ends_ms.begin()});
    for (const auto& set : sets_ | std::views::values)
      for (const auto kind : {durable_item_kind::reminder, durable_item_kind::message})
        for (const auto& each : set.items(kind, {}))
          if (each.time_ms > wall_ms)
            next_ms = std::min(next_ms, each.time_ms);
    steady_ms += next_ms - std::exchange(wall_ms, next_ms);
    context.store.set_time(wall_ms);
    for (auto& set : sets_ | std::views::values)
      set.on_time();
    settle();
  }

  /// A job starts only when the entities are idle.
  void settle() {
    constexpr std::size_t steps_max = 1'000'000;
    for (std::size_t step = 0;; ++step) {
      if (step == steps_max)
        abort_with(make_error(errc::deadline_exceeded,
                              "The handlers keep sending messages, or setting due reminders."));
      publish_writes();
      bool is_busy = !context.completions.empty();
      for (auto& set : sets_ | std::views::values)
        is_busy |= set.step();
      while (!context.completions.empty()) {
        const auto complete = std::move(context.completions.front());
        context.completions.pop_front();
        complete();
      }
      if (!is_busy && !workers.step())
        return;
    }
  }

  std::set<std::string> names;
  api::test_context context;
  api::test_workers workers{context, names};
  api::test_peers peers{names, workers, context.store};
  std::string caller;

private:
  /// Passes new keys to the engines' watches, and to the peers.
  void publish_writes() {
    const auto created = context.store.take_created();
    for (auto& set : sets_ | std::views::values)
      set.on_created(created);
    peers.receive(created);
    for (const auto& reply : std::exchange(peers.replies, {}))
      if (const auto asked = questions_.extract(reply.question_id)) {
        std::string content{reply.content.view()};
        *asked.mapped() = reply.code == 0
                            ? result<std::string>{std::move(content)}
                            : error{static_cast<errc>(reply.code), std::move(content)};
      }
  }

  std::map<std::string, api::test_set, std::less<>> sets_;
  std::map<std::string, shared_outcome> questions_; ///< By their ids.
};

durable_testbed::durable_testbed() : host_(std::make_unique<host>()) {
  // nop
}

durable_testbed::durable_testbed(durable_testbed&&) noexcept = default;
durable_testbed& durable_testbed::operator=(durable_testbed&&) noexcept = default;
durable_testbed::~durable_testbed() = default;

// -- parts ----------------------------------------------------------------------------------------

void durable_testbed::add_set(const std::string& name, detail::durable_program program,
                              const durable_options& options) {
  const auto indexes = program.indexes;
  host_->add_set(name, std::move(program), options);
  for (const auto& index : indexes)
    host_->add_set(durable::index_set_name(name, index.name), api::index_program_of(index), {});
}

void durable_testbed::add_worker(const std::string& queue_name,
                                 std::vector<detail::job_handler> handlers,
                                 const work_options& options) {
  host_->workers.add(
    queue_name, api::make_job_function(nullptr, queue_name, std::move(handlers)).value(), options);
}

void durable_testbed::add_problem(error problem) {
  host_->context.problems.push_back(std::move(problem));
}

// -- time and requests ----------------------------------------------------------------------------

std::chrono::system_clock::time_point durable_testbed::now() const {
  return std::chrono::system_clock::time_point{
    std::chrono::milliseconds{host_->context.now.wall_ms}};
}

void durable_testbed::advance(std::chrono::milliseconds duration) {
  const auto end_ms = host_->context.now.wall_ms + api::clamp_job_duration_ms(duration);
  while (host_->context.now.wall_ms < end_ms)
    host_->advance_once(end_ms);
}

/// Each request ends at its timeout. The limit only keeps the clock from jumping to the end of
/// time.
result<std::string> durable_testbed::await(const shared_outcome& outcome) {
  constexpr std::uint64_t step_ms_max = 3'600'000;
  while (!*outcome)
    host_->advance_once(host_->context.now.wall_ms + step_ms_max);
  return **outcome;
}

void durable_testbed::set_caller(std::string name) {
  host_->caller = std::move(name);
}

const std::string& durable_testbed::caller() const noexcept {
  return host_->caller;
}

result<std::string> durable_testbed::run_request(std::string_view set, const std::string& key,
                                                 const detail::request_type& type,
                                                 const result<std::string>& message,
                                                 const std::string& idempotency_key) {
  request_options options{idempotency_key};
  options.caller = caller();
  return host_->request(set, key, type, message, options, nullptr)->value();
}

durable_testbed::shared_outcome durable_testbed::begin_request(std::string_view set,
                                                               const std::string& key,
                                                               const detail::request_type& type,
                                                               const result<std::string>& message,
                                                               const request_options& options,
                                                               client::callback<std::string> done) {
  auto limited = options;
  if (limited.timeout.count() <= 0)
    limited.timeout = node_options{}.deadline;
  return host_->request(set, key, type, message, limited, std::move(done));
}

durable_testbed::shared_outcome durable_testbed::begin_question(
  std::string_view set, const std::string& key, const detail::request_type& type,
  const result<std::string>& message, const std::string& sender, const std::string& sender_set) {
  if (!message)
    return host::outcome_of(message);
  return host_->ask(set, key,
                    {kv::envelope_kind::question, sender_set, sender, type.message.layout, *message,
                     type.message.tag});
}

bool durable_testbed::run_reply(std::string_view set, const std::string& key,
                                const detail::request_type& type, const result<std::string>& reply,
                                const std::string& sender) {
  const auto sent = host_->peers.reply({std::string{set}, key}, type, reply, sender);
  if (!sent)
    add_problem(sent.error());
  host_->settle();
  return static_cast<bool>(sent);
}

result<detail::index_entries> durable_testbed::list_entries(const detail::index_bounds& range,
                                                            const page_options& options) {
  const auto set = durable::index_set_name(range.set, range.index);
  const auto send = [&](const std::vector<std::string>& keys, const detail::request_type& type,
                        const result<std::string>& message, const request_options&) {
    std::vector<result<std::string>> out;
    out.reserve(keys.size());
    for (const auto& key : keys)
      out.push_back(run_request(set, key, type, message, {}));
    return out;
  };
  return api::read_index(send, range, options);
}

// -- stored data ----------------------------------------------------------------------------------

std::vector<durable_item> durable_testbed::items(std::string_view set, durable_item_kind kind,
                                                 const std::string& key) const {
  return host_->find(set).value()->items(kind, key);
}

std::string durable_testbed::stored_state(std::string_view set, const std::string& key) const {
  const auto* found = host_->context.store.content().find_content(
    durable::set_keys{set}.key(durable::folder::state, key));
  return std::string{found != nullptr ? found->value.view() : ""};
}

std::vector<std::pair<std::string, std::string>> durable_testbed::stored_rows(
  std::string_view set, const std::string& key, std::string_view table_name) const {
  const auto prefix = durable::set_keys{set}.rows(key) + durable::table_prefix(table_name);
  std::vector<std::pair<std::string, std::string>> out;
  for (const auto& record : host_->context.store.read(kv::prefix_range(prefix)))
    out.emplace_back(record.key.substr(prefix.size()), record.value.view());
  return out;
}

const std::vector<sent_message<std::string>>& durable_testbed::jobs() const noexcept {
  return host_->peers.jobs;
}

const std::vector<sent_message<std::string>>& durable_testbed::messages() const noexcept {
  return host_->peers.messages;
}

const std::vector<error>& durable_testbed::problems() const noexcept {
  return host_->context.problems;
}

const std::vector<std::string>& durable_testbed::log() const noexcept {
  return host_->context.log;
}

} // namespace quorate::testing
