#include "etcd/rpc/alarms.hpp"

#include "etcd/rpc/replace_value.hpp"
#include "etcd/rpc/texts.hpp"

#include <algorithm>
#include <locale>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

namespace quorate::etcd {

namespace {

/// Such keys are written when memory is full, too.
constexpr auto alarms_key = "_quorate/1/etcd/nospace";

/// A node without a log has to ask another one.
constexpr std::chrono::seconds spare_follows_each{1};

alarms::members members_in(const std::optional<versioned_value>& found) {
  alarms::members out;
  if (!found)
    return out;
  std::istringstream text{found->value};
  text.imbue(std::locale::classic());
  for (std::uint64_t next = 0; text >> next;)
    out.insert(next);
  return out;
}

std::string value_with(const alarms::members& all) {
  std::string out;
  for (const auto each : all)
    out += (out.empty() ? "" : " ") + std::to_string(each);
  return out;
}

} // namespace

void alarms::ask_for_room(client store, done_callback on_done) {
  read(std::move(store), read_level::linearizable,
       [on_done = std::move(on_done)](const result<members>& raised) {
         on_done(!raised           ? outcome_of(raised.error())
                 : raised->empty() ? outcome{}
                                   : refusal(status_code::resource_exhausted, texts::no_space));
       });
}

void alarms::read(client store, read_level level, client::callback<members> done) {
  store.get(alarms_key, level,
            [self = shared_from_this(), level, doubts = doubts_.load(),
             done = std::move(done)](const result<std::optional<versioned_value>>& found) {
              if (!found)
                return done(found.error());
              auto raised = members_in(*found);
              self->note(raised, level);
              if (raised.empty() && level == read_level::linearizable) {
                const std::lock_guard guard{self->mutex_}; // Doubts that came meanwhile stay.
                self->settled_ = std::max(self->settled_.load(), doubts);
              }
              done(std::move(raised));
            });
}

alarms::members alarms::last_read() const {
  const std::lock_guard guard{mutex_};
  return last_read_;
}

void alarms::note(const members& raised, read_level level) {
  if (!raised.empty())
    ++doubts_;
  const std::lock_guard guard{mutex_};
  last_read_ = raised;
  if (level != read_level::local) // It may have been overtaken, so the next look reads again.
    followed_ = {};
}

result<bool> alarms::set(client store, std::uint64_t member, bool is_raised) {
  for (;;) {
    const auto found = store.get(alarms_key);
    if (!found)
      return found.error();
    auto raised = members_in(*found);
    const bool changes = is_raised ? raised.insert(member).second : raised.erase(member) != 0;
    if (changes) {
      const auto written = replace_value(store, alarms_key, *found, value_with(raised));
      if (!written && written.error().code == errc::precondition_failed)
        continue;
      if (!written)
        return written.error();
    }
    note(raised, read_level::linearizable);
    return changes;
  }
}

void alarms::follow(const client& store, const node_status& node, bool has_leader) {
  if (!has_leader) // Its clients may reach the leader before it has caught up.
    ++doubts_;
  const auto now = clock::now();
  {
    const std::lock_guard guard{mutex_};
    const bool is_due = node.has_log ? node.store != followed_
                                     : has_leader && now - followed_at_ >= spare_follows_each;
    if (!is_due || std::exchange(is_following_, true))
      return;
    followed_ = node.store;
    followed_at_ = now;
  }
  read(store, read_level::local, [self = shared_from_this()](const result<members>& found) {
    const std::lock_guard guard{self->mutex_};
    self->is_following_ = false;
    if (!found)
      self->followed_ = {};
  });
}

} // namespace quorate::etcd
