#include "service/etcd/rpc/alarms.hpp"

#include "service/etcd/rpc/replace_value.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <algorithm>
#include <locale>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

namespace quorate::etcd {

namespace {

/// The key that lists the raised alarms. As an internal key, it can be written even when memory is
/// full.
constexpr auto alarms_key = "_quorate/1/etcd/nospace";

/// How often a node without a log polls the alarm key. Such a node must read from another node, so
/// it polls less often.
constexpr std::chrono::seconds spare_refresh_interval{1};

alarms::member_ids parse_members(const std::optional<versioned_value>& found) {
  alarms::member_ids out;
  if (!found)
    return out;
  std::istringstream text{found->value};
  text.imbue(std::locale::classic());
  for (std::uint64_t next = 0; text >> next;)
    out.insert(next);
  return out;
}

std::string format_members(const alarms::member_ids& all) {
  std::string out;
  for (const auto each : all)
    out += (out.empty() ? "" : " ") + std::to_string(each);
  return out;
}

} // namespace

void alarms::check_space(client store, done_callback on_done) {
  read_alarmed_members(
    std::move(store), read_level::linearizable,
    [on_done = std::move(on_done)](const result<member_ids>& raised) {
      on_done(!raised           ? outcome_of(raised.error())
              : raised->empty() ? outcome{}
                                : error_outcome(status_code::resource_exhausted, texts::no_space));
    });
}

void alarms::read_alarmed_members(client store, read_level level,
                                  client::callback<member_ids> done) {
  store.get(alarms_key, level,
            [self = shared_from_this(), level, invalidations_before = invalidation_count_.load(),
             done = std::move(done)](const result<std::optional<versioned_value>>& found) {
              if (!found)
                return done(found.error());
              auto raised = parse_members(*found);
              self->update_cache(raised, level);
              if (raised.empty() && level == read_level::linearizable) {
                // Resolve only the invalidations that happened before this read started.
                const std::lock_guard guard{self->mutex_};
                self->resolved_invalidations_ = std::max(self->resolved_invalidations_.load(),
                                                         invalidations_before);
              }
              done(std::move(raised));
            });
}

alarms::member_ids alarms::cached_alarmed_members() const {
  const std::lock_guard guard{mutex_};
  return alarmed_members_;
}

void alarms::update_cache(const member_ids& raised, read_level level) {
  if (!raised.empty())
    ++invalidation_count_;
  const std::lock_guard guard{mutex_};
  alarmed_members_ = raised;
  if (level != read_level::local) // The result may already be stale, so refresh again.
    refreshed_revision_ = {};
}

result<bool> alarms::set_alarm(client store, std::uint64_t member, bool is_raised) {
  for (;;) {
    const auto found = store.get(alarms_key);
    if (!found)
      return found.error();
    auto raised = parse_members(*found);
    const bool changes = is_raised ? raised.insert(member).second : raised.erase(member) != 0;
    if (changes) {
      const auto written = replace_value_if_unchanged(store, alarms_key, *found,
                                                      format_members(raised));
      if (!written && written.error().code == errc::precondition_failed)
        continue;
      if (!written)
        return written.error();
    }
    update_cache(raised, read_level::linearizable);
    return changes;
  }
}

void alarms::refresh(const client& store, const node_status& node, bool has_leader) {
  if (!has_leader) // Clients may reach a new leader before this node has caught up.
    ++invalidation_count_;
  const auto now = clock::now();
  {
    const std::lock_guard guard{mutex_};
    const bool is_due = node.has_log ? node.store != refreshed_revision_
                                     : has_leader && now - refreshed_at_ >= spare_refresh_interval;
    if (!is_due || std::exchange(is_refreshing_, true))
      return;
    refreshed_revision_ = node.store;
    refreshed_at_ = now;
  }
  read_alarmed_members(store, read_level::local,
                       [self = shared_from_this()](const result<member_ids>& found) {
                         const std::lock_guard guard{self->mutex_};
                         self->is_refreshing_ = false;
                         if (!found)
                           self->refreshed_revision_ = {};
                       });
}

} // namespace quorate::etcd
