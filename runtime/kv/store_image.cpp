// How the store stands in a snapshot. Format 1 is that of 0.1.0: the keys. Format 2 has the events
// that can be read, too, as they stand in memory: each with what its key had before. So whoever
// writes it goes through the events in their order, and never from one to the next of a key. Format
// 3 also says where the history on disks begins.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/image_format.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate::kv {

namespace {

using image_format::part;
using image_format::write_content;

void write_part(base::encoder& out, part what) {
  out.value(static_cast<std::uint8_t>(what));
}

bool read_value(base::decoder& in, stored_value& x) {
  std::string_view found;
  if (!in.view(found))
    return false;
  x = stored_value::copy_of(found);
  return true;
}

bool read_content(base::decoder& in, content& x) {
  if (!in.value(x.modified) || !x)
    return !in.failed();
  return read_value(in, x.value) && in.value(x.created) && in.value(x.version) && in.value(x.lease)
         && ((x.created && x.created <= x.modified && x.version != 0)
             || in.fail("a value has revisions that don't fit"));
}

constexpr std::size_t head_max = 96;
constexpr std::size_t lease_max = 20;
constexpr std::size_t each_max = 1 + 3 + 4 + 5 * 10; // Lengths of key and value, and numbers.
constexpr std::size_t left_out_max = 1'000; ///< Keys that came since: looked at in one step.
constexpr std::size_t looked_at_max = 500;  ///< Events on the way back, likewise: each is far away.
constexpr event_number fetched_at_once = 16;
constexpr std::size_t fetched_bytes_max = 256; ///< The processor sees by then where this goes.
constexpr auto everything = std::numeric_limits<std::size_t>::max();

} // namespace

// -- writing --------------------------------------------------------------------------------------

std::size_t store::bytes_saved() const noexcept {
  constexpr std::size_t each_usual = 16; // As `each_max`.
  const auto events = history_.end() - history_.first();
  return bytes_ + history_.held_bytes() + (live_.size() + events) * each_usual;
}

std::size_t store::bytes_saved_max() const noexcept {
  const auto events = history_.end() - history_.first();
  return head_max + leases_.size() * lease_max + bytes_ + history_.held_bytes()
         + (live_.size() + gone_.size() + events) * each_max;
}

/// Begins the image of this moment.
store::image_writer store::writer() const {
  image_writer out;
  out.with_history = has_history();
  out.to = history_.end();
  out.from = out.with_history ? first_event_ : out.to;
  base::encoder head{out.head};
  if (!out.with_history) {
    head.value(image_format::plain);
    head.value(current_);
    // Not as one list or string: their bounds are meant for messages, and a store may be larger.
    head.value(static_cast<std::uint64_t>(live_.size()));
    return out;
  }
  head.value(archive_ ? image_format::with_archive : image_format::with_history);
  head.value(current_);
  head.value(compacted_);
  head.value(events_from_);
  head.value(kept_bytes_);
  if (archive_) {
    head.value(archive_->readable_from);
    head.value(archive_->events_from);
  }
  if (mutated(mutant::lease_not_in_snapshot)) {
    head.value(std::uint64_t{0});
    return out;
  }
  head.value(static_cast<std::uint64_t>(leases_.size()));
  for (const auto& [id, lease] : leases_.all()) {
    head.value(id);
    head.value(lease.ttl_ms);
  }
  return out;
}

/// Keys as they were at the moment of the image. True: those were all.
bool store::write_keys(image_writer& state, std::string& out, std::size_t until) const {
  base::encoder f{out};
  auto live = live_.lower_bound(state.next);
  auto gone = gone_.lower_bound(state.next);
  std::size_t left_out = 0;
  std::size_t looked_at = 0;
  while (live != live_.end() || gone != gone_.end()) {
    const bool is_live = gone == gone_.end() || (live != live_.end() && live->first < gone->first);
    const auto& key = is_live ? *live : *gone;
    if (looked_at >= looked_at_max) {
      state.next = key.first;
      return false;
    }
    const auto& has = mutated(mutant::image_of_no_moment)
                        ? key.second.now
                        : history_.before(key, state.to, looked_at);
    left_out += has ? 0 : 1;
    if (has ? out.size() >= until : left_out == left_out_max) {
      state.next = key.first;
      return false;
    }
    if (has && state.with_history) {
      write_part(f, part::value);
      f.value(key.first);
      write_content(f, has);
    } else if (has) {
      f.value(key.first);
      f.value(has.value.view());
      f.value(has.modified);
    }
    ++(is_live ? live : gone);
  }
  if (state.with_history)
    write_part(f, part::end);
  return true;
}

bool store::write_some(image_writer& state, std::string& out, std::size_t until) const {
  out += std::exchange(state.head, {});
  if (!state.keys_done && !write_keys(state, out, until))
    return false;
  state.keys_done = true;
  if (!state.with_history)
    return true;
  base::encoder f{out};
  for (; state.from != state.to && !mutated(mutant::events_not_in_snapshot); ++state.from) {
    if (out.size() >= until)
      return false;
    if (state.from % fetched_at_once == 0)
      history_.expect(state.from, fetched_at_once, fetched_bytes_max);
    const auto& event = history_.at(state.from);
    write_part(f, event.erased ? part::erased : part::value);
    f.value(event.key->first);
    f.value(event.at);
    write_content(f, event.before);
  }
  write_part(f, part::end);
  return true;
}

void store::save(base::encoder& out) const {
  auto state = writer();
  std::string bytes;
  while (!write_some(state, bytes, everything)) {
    // Only what is left out ends a step.
  }
  out.append_encoded(bytes);
}

void store::begin_save() {
  saving_ = writer();
}

bool store::save_some(std::string& out, std::size_t bytes_max) {
  QUORATE_CHECK(saving_.has_value());
  if (!write_some(*saving_, out, out.size() + bytes_max))
    return false;
  saving_.reset();
  return true;
}

// -- reading --------------------------------------------------------------------------------------

bool store::load(base::decoder& in) {
  store loaded;
  std::uint16_t format = 0;
  if (!in.value(format))
    return false;
  if (format < image_format::plain || format > image_format::with_archive)
    return in.fail("a store of the unknown format " + std::to_string(format));
  if (!(format == image_format::plain
          ? loaded.load_plain(in)
          : loaded.load_with_history(in, format == image_format::with_archive)))
    return false;
  *this = std::move(loaded);
  return true;
}

bool store::load_plain(base::decoder& in) {
  revision last;
  std::uint64_t count = 0;
  if (!in.value(last) || !in.value(count))
    return false;
  for (std::uint64_t i = 0; i < count; ++i) {
    std::string key;
    content has;
    if (!in.value(key) || !read_value(in, has.value) || !in.value(has.modified))
      return false;
    if (!has.modified || has.modified > last)
      return in.fail("a value has a revision that the store hasn't reached");
    has.created = has.modified;
    has.version = 1;
    if (!take_loaded(in, std::move(key), std::move(has)))
      return false;
  }
  current_ = last;
  return true;
}

/// Keys come in order, so each is the last one.
bool store::take_loaded(base::decoder& in, std::string&& key, content&& fresh) {
  if (key.empty())
    return in.fail("a key is empty");
  if (!live_.empty() && live_.rbegin()->first >= key)
    return in.fail("the keys don't ascend");
  const auto place = live_.try_emplace(live_.end(), std::move(key));
  fresh.hash = hash_of(place->first, fresh);
  bytes_ += place->first.size() + fresh.value.size();
  sum_ += fresh.hash;
  place->second.now = std::move(fresh);
  index_.insert(place);
  return true;
}

bool store::load_archive(base::decoder& in) {
  auto& first = archive_.emplace(archive_bounds{});
  if (!in.value(first.readable_from) || !in.value(first.events_from))
    return false;
  return (first.events_from && first.readable_from <= first.events_from
          && first.readable_from <= compacted_ && first.events_from <= events_from_)
         || in.fail("the history on disks doesn't begin before that in memory");
}

bool store::load_with_history(base::decoder& in, bool with_archive) {
  if (!in.value(current_) || !in.value(compacted_) || !in.value(events_from_)
      || !in.value(kept_bytes_) || (with_archive && !load_archive(in)) || !load_leases(in)
      || !load_keys(in))
    return false;
  if (!events_from_ || compacted_ > events_from_ || events_from_.value > current_.value + 1)
    return in.fail("history begins where the store has never been");
  if (!load_events(in))
    return false;
  for (const auto& [key, state] : live_) {
    const bool is_told = state.newest != 0;
    if (is_told
          ? history_.at(state.newest).at != state.now.modified || history_.at(state.newest).erased
          : state.now.modified >= events_from_)
      return in.fail("a key has what no event gave it");
    if (!state.now.lease)
      continue;
    if (leases_.find(state.now.lease) == nullptr)
      return in.fail("a key is attached to a lease that doesn't exist");
    leases_.attach(state.now.lease, key);
  }
  for (const auto& [key, state] : gone_)
    if (!history_.at(state.newest).erased)
      return in.fail("a key lacks what an event gave it");
  return true;
}

bool store::load_leases(base::decoder& in) {
  std::uint64_t count = 0;
  if (!in.value(count))
    return false;
  if (count > limits::leases_max)
    return in.fail("there are more leases than allowed");
  for (std::uint64_t i = 0; i < count; ++i) {
    lease_id id;
    std::uint64_t ttl_ms = 0;
    if (!in.value(id) || !in.value(ttl_ms))
      return false;
    if (!id || !leases_.add(id, ttl_ms))
      return in.fail("a lease has no id of its own");
  }
  return true;
}

bool store::load_keys(base::decoder& in) {
  std::uint8_t next = 0;
  while (in.value(next) && next == static_cast<std::uint8_t>(part::value)) {
    std::string key;
    content has;
    if (!in.value(key) || !read_content(in, has))
      return false;
    if (!has || has.modified > current_)
      return in.fail("a value has a revision that the store hasn't reached");
    if (!take_loaded(in, std::move(key), std::move(has)))
      return false;
  }
  return !in.failed() && (next == 0 || in.fail("there is no such part of a store"));
}

/// An event points to its key, and says what that had before: so it has to fit the one before it.
bool store::load_events(base::decoder& in) {
  auto newest = events_from_;
  std::uint8_t next = 0;
  while (in.value(next) && next != static_cast<std::uint8_t>(part::end)) {
    const bool erased = next == static_cast<std::uint8_t>(part::erased);
    if (!erased && next != static_cast<std::uint8_t>(part::value))
      return in.fail("there is no such part of a store");
    std::string key;
    revision at;
    content before;
    if (!in.value(key) || !in.value(at) || !read_content(in, before))
      return false;
    if (key.empty() || at < newest || at > current_)
      return in.fail("an event doesn't fit those before it");
    newest = at;
    const auto found = find(key);
    if (found == live_.end() && gone_.count(key) == 0)
      gone_index_.insert(gone_.try_emplace(key).first);
    auto& place = found != live_.end() ? *found : *gone_.find(key);
    const auto last = place.second.newest;
    const bool fits = last == 0                  ? before.modified < events_from_
                      : history_.at(last).erased ? !before
                                                 : before.modified == history_.at(last).at;
    if (!fits || (erased && !before))
      return in.fail("an event doesn't fit the one before it of its key");
    if (before)
      before.hash = hash_of(place.first, before);
    history_.restore(place, std::move(before), at, erased);
  }
  history_.sum_up();
  return !in.failed();
}

result<store> store::load(std::string_view in) {
  return base::decode<store>(in);
}

} // namespace quorate::kv
