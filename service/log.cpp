#include "quorate/service/log.hpp"

#include "quorate/internal/addresses.hpp"
#include "quorate/internal/node_health.hpp"
#include "platform/signal_blocker.hpp"
#include "service/diagnostics_log.hpp"
#include "service/log_fields.hpp"
#include "service/log_filters.hpp"
#include "service/log_writer.hpp"

#include <quorate/endpoint.hpp>
#include <quorate/errc.hpp>
#include <quorate/trace.hpp>

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

using level = log_level;
using clock = std::chrono::steady_clock;

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

} // namespace

result<void> log_options::validate() const {
  if (waiting_max < 1 || waiting_max > 65'536)
    return make_error(errc::invalid_argument, "log_options.waiting_max is 1 to 65536.");
  if (refusals_per_second < 1 || refusals_per_second > 1'000)
    return make_error(errc::invalid_argument, "log_options.refusals_per_second is 1 to 1000.");
  if (waits_before.count() < 0 || waits_before > std::chrono::hours{1})
    return make_error(errc::invalid_argument, "log_options.waits_before is 0 to 1 h.");
  return {};
}

class service_log::state {
public:
  explicit state(log_options options)
    : options_(std::move(options)),
      lines_(options_),
      trouble_lines_(options_.waits_before) {
    // nop
  }

  void write(level level, const json& fields, bool is_dispensable = false) {
    if (level >= options_.level)
      lines_.write(level, log_text(fields, options_.format), is_dispensable);
  }

  void event(const membership_event& x) {
    if (const auto* table = std::get_if<nodes_view>(&x))
      write_table(*table);
    else
      changed(std::get<transition>(x));
  }

  void changed(const transition& change) {
    learn_names(change);
    json fields{{"event", "transition"},
                {"version", change.version.value},
                {"what", text_of(to_string(change.event))},
                {"node", to_string(change.node)}};
    if (auto name = name_of(change.node))
      fields["name"] = *name;
    if (change.nodes.size() > 1)
      fields["nodes"] = ids_text(change.nodes);
    fields["from"] = or_dash(change.from);
    fields["to"] = or_dash(change.to);
    fields["by"] = text_of(to_string(change.by));
    fields["why"] = change.why;
    if (change.op)
      fields["op"] = to_string(change.op);
    if (change.nodes.size() > 1 && fields.contains("name"))
      fields["names"] = names_text(change.nodes);
    write(level::info, fields);
    drop_removed_names(change);
  }

  void refused(const refusal_record& refusal, std::uint64_t left_out) {
    std::uint64_t skipped = 0;
    if (!may_write_refusal(left_out, skipped))
      return;
    json fields{{"event", "refusal"},
                {"what", text_of(to_string(refusal.event))},
                {"node", to_string(refusal.node)}};
    if (!refusal.who.empty())
      fields["name"] = refusal.who;
    else if (auto name = name_of(refusal.node))
      fields["name"] = *name;
    fields["by"] = text_of(to_string(refusal.by));
    fields["code"] = text_of(to_string(refusal.code));
    fields["why"] = refusal.sentence;
    if (refusal.op)
      fields["op"] = to_string(refusal.op);
    fields["times"] = refusal.times;
    fields["left_out"] = skipped;
    write(level::warn, fields);
  }

  void update(const node_status& status) {
    std::optional<node_status> before;
    const bool hangs = disk_hangs(status);
    const bool crowded = memory_taken(status) >= memory_taken_alarm;
    const bool is_slow = condition_of(status) == replica_condition::slow_disk;
    const bool is_lagging = condition_of(status) == replica_condition::lagging;
    bool hung_before = false;
    bool was_slow = false;
    bool was_lagging = false;
    bool crowded_before = false;
    std::vector<shard_log_filter::line> shard_changes;
    {
      std::lock_guard<std::mutex> guard{mutex_};
      hung_before = std::exchange(disk_hangs_, hangs);
      was_slow = std::exchange(is_disk_slow_, is_slow);
      was_lagging = std::exchange(is_lagging_, is_lagging);
      crowded_before = std::exchange(memory_crowded_, crowded);
      before = std::move(status_);
      shard_changes = shard_lines_.next_lines_to_log(status);
      status_ = status;
      status_->counters.clear();
    }
    for (const auto& line : shard_changes)
      write(
        level::info,
        {{"event", "shards"}, {"shards", line.shard_set_name}, {"held", line.owned_shard_count}});
    if (status.leader && (!before || before->leader != status.leader)) {
      json fields{{"event", "leader"}, {"leader", to_string(status.leader)}};
      if (auto name = name_of(status.leader))
        fields["name"] = *name;
      fields["term"] = status.current_term.value;
      fields["here"] = status.leader == status.id;
      write(level::info, fields);
    }
    if (before && before->leader && !status.leader) {
      json fields{{"event", "no_leader"}, {"before", to_string(before->leader)}};
      if (auto name = name_of(before->leader))
        fields["name"] = *name;
      write(level::warn, fields);
    }
    if (hangs != hung_before)
      write(hangs ? level::warn : level::info, {{"event", "disk"}, {"hangs", hangs}});
    if (is_slow != was_slow)
      write(is_slow ? level::warn : level::info, {{"event", "disk"}, {"slow", is_slow}});
    if (is_lagging != was_lagging)
      write(is_lagging ? level::warn : level::info,
            {{"event", "replica"}, {"lagging", is_lagging}});
    if (crowded != crowded_before)
      write(crowded ? level::warn : level::info,
            {{"event", "memory"}, {"taken_percent", static_cast<int>(100 * memory_taken(status))}});
    if (status.halted.code != errc::none && (!before || before->halted.code != status.halted.code))
      write(level::err, {{"event", "halted"},
                         {"code", text_of(to_string(status.halted.code))},
                         {"why", status.halted.message}});
  }

  void certificate(const error& failure) {
    {
      std::lock_guard<std::mutex> guard{mutex_};
      if (failure.message == certificate_failure_)
        return;
      certificate_failure_ = failure.message;
    }
    if (failure.code == errc::none)
      write(level::info, {{"event", "certificate_renewed"}});
    else
      write(level::warn, {{"event", "certificate_unusable"},
                          {"code", text_of(to_string(failure.code))},
                          {"why", failure.message}});
  }

  void update(const node_diagnostics& troubles) {
    std::lock_guard<std::mutex> guard{mutex_};
    for (const auto& member : troubles.members)
      names_[member.id] = member.name;
    for (const auto& line : trouble_lines_.make_lines_for_changes(troubles, clock::now()))
      write(line.level, line.fields);
  }

  std::uint64_t lost() const {
    return lines_.dropped_count();
  }

private:
  void learn_names(const transition& change) {
    std::lock_guard<std::mutex> guard{mutex_};
    for (const auto& move : change.moves)
      if (!move.name.empty())
        names_[move.node] = move.name;
  }

  void drop_removed_names(const transition& change) {
    std::lock_guard<std::mutex> guard{mutex_};
    for (const auto& move : change.moves)
      if (move.to == "removed")
        names_.erase(move.node);
  }

  std::string names_text(const std::vector<node_id>& nodes) const {
    std::vector<std::string> names;
    names.reserve(nodes.size());
    for (const auto id : nodes)
      names.push_back(name_of(id).value_or(to_string(id)));
    return log_list(names);
  }

  void write_table(const nodes_view& table) {
    {
      std::lock_guard<std::mutex> guard{mutex_};
      names_.clear();
      for (const auto& row : table.rows)
        names_[row.record.id] = row.record.name;
    }
    write(level::info,
          {{"event", "table"}, {"version", table.version.value}, {"nodes", table.rows.size()}});
  }

  std::optional<std::string> name_of(node_id id) const {
    std::lock_guard<std::mutex> guard{mutex_};
    const auto found = names_.find(id);
    return found == names_.end() ? std::nullopt : std::optional<std::string>{found->second};
  }

  static std::string ids_text(const std::vector<node_id>& nodes) {
    std::vector<std::string> texts;
    texts.reserve(nodes.size());
    for (const auto id : nodes)
      texts.push_back(to_string(id));
    return log_list(texts);
  }

  /// Sets `skipped` to the number of refusals that weren't written since the last one that was.
  bool may_write_refusal(std::uint64_t left_out, std::uint64_t& skipped) {
    std::lock_guard<std::mutex> guard{mutex_};
    skipped_refusals_ += left_out;
    const auto now = clock::now();
    if (now - refusal_second_ >= std::chrono::seconds{1}) {
      refusal_second_ = now;
      refusals_in_second_ = 0;
    }
    if (refusals_in_second_ >= options_.refusals_per_second) {
      ++skipped_refusals_;
      return false;
    }
    ++refusals_in_second_;
    skipped = std::exchange(skipped_refusals_, 0);
    return true;
  }

  const log_options options_;
  log_writer lines_;
  mutable std::mutex mutex_; ///< Guards what follows.
  std::map<node_id, std::string> names_;
  std::optional<node_status> status_; ///< The latest one.
  shard_log_filter shard_lines_;
  bool disk_hangs_ = false;
  bool is_disk_slow_ = false;
  bool is_lagging_ = false;
  bool memory_crowded_ = false;
  std::string certificate_failure_;
  diagnostics_log trouble_lines_;
  clock::time_point refusal_second_;
  std::uint32_t refusals_in_second_ = 0;
  std::uint64_t skipped_refusals_ = 0;
};

result<service_log> service_log::make(log_options options) {
  if (auto valid = options.validate(); !valid)
    return valid.error();
  const platform::signal_blocker held;
  return service_log{std::make_unique<state>(std::move(options))};
}

service_log::service_log(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

service_log::service_log(service_log&&) noexcept = default;
service_log& service_log::operator=(service_log&&) noexcept = default;
service_log::~service_log() = default;

void service_log::started(const start_facts& facts) {
  json fields{{"event", "start"},
              {"version", facts.version},
              {"name", facts.name},
              {"cluster", facts.cluster_name},
              {"address", facts.address}};
  if (!facts.listens.empty())
    fields["listens"] = facts.listens;
  fields["data_dir"] = facts.data_dir.empty() ? "memory" : facts.data_dir;
  fields["tls"] = facts.tls;
  state_->write(level::info, fields);
  const auto address = parse_endpoint(facts.address);
  if (!facts.tls && !(address && is_loopback(*address)))
    state_->write(level::warn,
                  {{"event", "plain"},
                   {"address", facts.address},
                   {"why", "TLS is off: everyone who reaches the port has full access."}});
}

void service_log::listens(const std::string& address, bool loopback) {
  state_->write(level::info, {{"event", "http"}, {"address", address}});
  if (!loopback)
    state_->write(
      level::warn,
      {{"event", "http_open"},
       {"address", address},
       {"why", "Unless auth is enabled, everyone who reaches this address can read the node's "
               "status."}});
}

void service_log::serves_etcd(const std::string& url, const std::string& why_refused) {
  state_->write(level::info, {{"event", "etcd"}, {"url", url}});
  if (!why_refused.empty())
    state_->write(level::warn, {{"event", "etcd_refused"}, {"url", url}, {"why", why_refused}});
}

void service_log::serves_queues(const std::string& url) {
  state_->write(level::info, {{"event", "queue_http"}, {"url", url}});
}

void service_log::serves_entities(const std::string& url) {
  state_->write(level::info, {{"event", "entity_http"}, {"url", url}});
}

void service_log::serves_console(const std::string& url) {
  state_->write(level::info, {{"event", "console"}, {"url", url}});
}

void service_log::dashboard_changed(const dashboard_change& change,
                                    const result<std::uint64_t>& count) {
  json fields{{"event", "dashboard_change"}, {"operation", change.action}, {"by", change.user},
              {"name", change.name},         {"key", change.key},          {"item", change.item}};
  if (count) {
    fields["count"] = *count;
  } else {
    fields["code"] = text_of(to_string(count.error().code));
    fields["why"] = count.error().message;
  }
  state_->write(count ? level::info : level::warn, std::move(fields));
}

void service_log::served(const served_request& request) {
  json fields{{"event", "request"},
              {"api", request.api},
              {"method", request.method},
              {"path", request.path},
              {"status", request.status},
              {"duration_us", request.duration.count()},
              {"bytes", request.response_bytes},
              {"client", request.client}};
  for (const auto& [name, value] :
       {std::pair{"forwarded_for", request.forwarded_for}, std::pair{"user", request.user},
        std::pair{"trace_id", trace_id_of(request.traceparent)}})
    if (!value.empty())
      fields[name] = value;
  state_->write(level::info, fields);
}

void service_log::setting(const std::string& name, const std::string& message) {
  state_->write(level::warn, {{"event", "setting"}, {"name", name}, {"why", message}});
}

void service_log::stopping(const std::string& why) {
  state_->write(level::info, {{"event", "stopping"}, {"why", why}});
}

void service_log::stopped(const result<void>& how) {
  if (how)
    state_->write(level::info, {{"event", "stop"}});
  else
    failed("stop", how.error());
}

void service_log::event(const membership_event& x) {
  state_->event(x);
}

void service_log::changed(const transition& x) {
  state_->changed(x);
}

void service_log::refused(const refusal_record& x, std::uint64_t left_out) {
  state_->refused(x, left_out);
}

void service_log::disk_space_changed(disk_room room) {
  state_->write(room == disk_room::enough ? level::info : level::warn,
                {{"event", "disk"}, {"room", text_of(to_string(room))}});
}

void service_log::looked(const node_status& x) {
  state_->update(x);
}

void service_log::certificate(const error& failure) {
  state_->certificate(failure);
}

void service_log::looked(const node_diagnostics& x) {
  state_->update(x);
}

void service_log::signalled(const std::string& what) {
  state_->write(level::info, {{"event", "signal"},
                              {"what", what},
                              {"why", "There is nothing to reload; SIGTERM stops the node."}});
}

void service_log::handler_failed(const handler_problem& problem) {
  const bool is_job = problem.is_of_queue;
  const bool is_line = problem.reason.code == errc::none;
  json fields{{"event", !is_line          ? (is_job ? "job_problem" : "entity_problem")
                        : problem.is_call ? "entity_call"
                        : problem.message == "_quorate/import" ? "entity_import"
                                                               : "entity_log"},
              {is_job ? "queue" : "set", problem.name},
              {is_job ? "job" : "key", problem.key}};
  if (is_line)
    fields["message"] = problem.message;
  else
    fields["code"] = text_of(to_string(problem.reason.code));
  fields[is_line ? "text" : "why"] = problem.reason.message;
  if (!is_line || problem.left_out != 0)
    fields["left_out"] = problem.left_out;
  if (!problem.traceparent.empty())
    fields["trace_id"] = trace_id_of(problem.traceparent);
  state_->write(is_line ? level::info : level::warn, fields, problem.is_call);
}

void service_log::failed(const std::string& what, const error& why) {
  state_->write(level::err, {{"event", "failure"},
                             {"what", what},
                             {"code", text_of(to_string(why.code))},
                             {"why", why.message}});
}

std::uint64_t service_log::lost() const {
  return state_->lost();
}

} // namespace quorate::service
