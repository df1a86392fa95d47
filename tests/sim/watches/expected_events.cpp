#include "tests/sim/watches/expected_events.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::sim {

/// Returns the index of the next matching event, or the number of events if none matches.
std::size_t expected_events::next_matching_event_index(const store_model& store) const {
  const auto& events = store.events();
  const auto is_wanted = [this](const store_model::event& x) {
    return x.rev >= request_.start_revision && kv::in_range(request_.keys, x.key)
           && (x.erased ? request_.include_deletions : request_.include_puts);
  };
  auto i = next_event_index_;
  while (i < events.size() && !is_wanted(events[i]))
    ++i;
  return i;
}

void expected_events::check_next_event(const kv::watch_event& received, const store_model& store) {
  next_event_index_ = next_matching_event_index(store);
  require(next_event_index_ < store.events().size(), "a watch sees what is committed",
          received.current.key, "at", received.current.mod_revision.value);
  const auto& expected = store.events()[next_event_index_++];
  require(received.current.key == expected.key && received.current.mod_revision == expected.rev
            && received.erased == expected.erased,
          "a watch sees each event once and in order", "expected", expected.key, "at",
          expected.rev.value, "got", received.current.key, "at",
          received.current.mod_revision.value);
  last_revision_event_count_ = expected.rev == last_revision_ ? last_revision_event_count_ + 1 : 1;
  last_revision_ = expected.rev;
  const auto has = expected.written_record ? expected.written_record
                                           : store.find(expected.key, expected.rev);
  require(received.erased || (has && base::encode(*has) == base::encode(received.current)),
          "an event says what the key has", expected.key, "at", expected.rev.value);
  if (!request_.include_previous)
    return;
  auto before = store.find(expected.key, revision{expected.rev.value - 1});
  const auto same_revision = store.events().begin()
                             + static_cast<std::ptrdiff_t>(next_event_index_ - 1);
  const auto earlier = std::find_if(
    std::make_reverse_iterator(same_revision), store.events().rend(),
    [&](const store_model::event& x) { return x.rev != expected.rev || x.key == expected.key; });
  if (earlier != store.events().rend() && earlier->rev == expected.rev)
    before = earlier->written_record;
  const bool may_lack = !before || expected.rev <= store.oldest_retained_revision();
  require(received.previous ? before && base::encode(*before) == base::encode(*received.previous)
                            : may_lack,
          "an event says what the key had", expected.key, "at", expected.rev.value);
}

void expected_events::require_no_missed_events(revision next, const store_model& store) {
  next_event_index_ = next_matching_event_index(store);
  require(next.value <= store.current_revision().value + 1, "a watch isn't ahead of the store",
          next.value);
  require(
    next_event_index_ == store.events().size() || store.events()[next_event_index_].rev >= next,
    "a watch misses nothing", "next", next.value, "lacks",
    next_event_index_ < store.events().size() ? store.events()[next_event_index_].rev.value : 0);
}

} // namespace quorate::sim
