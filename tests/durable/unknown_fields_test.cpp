// An older release edits a state with fields that it lacks. The same edit with the newer release's
// types, in which each field stays with its object, gives the expected result.
#include "runtime/base/random.hpp"
#include "runtime/schema/stored_type.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <unordered_map>

namespace quorate::durable::unknown_fields_test {

struct old_payment {
  int id = 0;
  int cents = 0;
  QUORATE_SCHEMA("payment", 1, id, cents)
};
struct new_payment {
  int id = 0;
  int cents = 0;
  std::string currency = "EUR";
  QUORATE_SCHEMA("payment", 1, id, cents, currency)
};
struct dollar_payment {
  int id = 0;
  int cents = 0;
  std::string currency = "USD";
  QUORATE_SCHEMA("payment", 1, id, cents, currency)
};
struct numbered_payment {
  static inline int last = 0;
  int id = 0;
  int cents = 0;
  int number = ++last;
  QUORATE_SCHEMA("payment", 1, id, cents, number)
};

template <class Payment>
struct wallet {
  std::vector<Payment> recent{};
  std::optional<Payment> pending{};
  std::variant<int, Payment> disputed{};
  std::unordered_map<int, Payment> by_id{};
  std::map<int, std::optional<std::vector<Payment>>> by_day{};
  std::array<Payment, 2> pair{};
  QUORATE_SCHEMA("wallet", 1, recent, pending, disputed, by_id, by_day, pair)
};
using new_wallet = wallet<new_payment>;

std::string recorded_after_both_releases() {
  const auto first = record_of(detail::description_of<wallet<old_payment>>(), "").value();
  return to_text(record_of(detail::description_of<new_wallet>(), to_text(first)).value());
}

template <class Payment>
const stored_type& release() {
  static const auto& type = detail::description_of<wallet<Payment>>();
  static const stored_type out{type, record_of(type, recorded_after_both_releases()).value()};
  return out;
}

template <class Payment>
wallet<Payment> load(const std::string& stored) {
  wallet<Payment> out;
  EXPECT_TRUE(fields::read_tagged(release<Payment>().read(stored).value().bytes, out));
  return out;
}

std::string canonical(const new_wallet& state) {
  return release<new_payment>().canonical(fields::write_tagged(state).value());
}

std::string store(const new_wallet& state) {
  return release<new_payment>().write(canonical(state)).value();
}

/// Runs `edit` in the older release. Returns false if that release refuses the change.
template <class Edit>
bool run_in_old_release(std::string& stored, const Edit& edit) {
  auto expected = load<new_payment>(stored);
  auto state = load<old_payment>(stored);
  edit(expected);
  edit(state);
  const auto written = release<old_payment>().write(fields::write_tagged(state).value(), stored);
  if (!written) {
    EXPECT_EQ(written.error().code, errc::malformed);
    return false;
  }
  stored = *written;
  EXPECT_EQ(canonical(load<new_payment>(stored)), canonical(expected));
  return true;
}

template <class Edit>
bool accepts(const new_wallet& state, const Edit& edit) {
  auto stored = store(state);
  return run_in_old_release(stored, edit);
}

// -- examples -------------------------------------------------------------------------------------

const new_payment yen{1, 100, "JPY"};
const auto keep_latest = [](auto& x) {
  x.recent.push_back({9, 100});
  x.recent.erase(x.recent.begin());
};

TEST(durable_unknown_fields, lets_a_bounded_list_drop_an_element_with_defaults) {
  EXPECT_TRUE(accepts({{{2, 100}, yen, {3, 100}}}, keep_latest));
}

TEST(durable_unknown_fields, refuses_what_may_be_an_edit_or_a_replacement) {
  EXPECT_FALSE(accepts({{yen}}, keep_latest));
  EXPECT_FALSE(accepts({{}, yen}, [](auto& x) { *x.pending = {2, 100}; }));
  EXPECT_FALSE(accepts({{}, {}, yen}, [](auto& x) { std::get<1>(x.disputed) = {2, 100}; }));
}

TEST(durable_unknown_fields, tells_equal_elements_apart_only_by_their_order) {
  const auto prepend = [](auto& x) { x.recent.insert(x.recent.begin(), {1, 100}); };
  EXPECT_TRUE(accepts({{{2, 100}, yen}}, prepend));
  EXPECT_FALSE(accepts({{yen}}, prepend));
  EXPECT_TRUE(accepts({{{1, 100}, {2, 100}, yen}}, keep_latest));
  EXPECT_FALSE(accepts({{{1, 100}, yen}}, [](auto& x) { x.recent.pop_back(); }));
}

TEST(durable_unknown_fields, keeps_an_edited_elements_default_when_the_default_changes) {
  auto stored = store({{{1, 100}}});
  ASSERT_TRUE(run_in_old_release(stored, [](auto& x) { ++x.recent[0].cents; }));
  EXPECT_EQ(load<dollar_payment>(stored).recent.at(0).currency, "EUR");
}

TEST(durable_unknown_fields, records_no_default_that_varies) {
  const auto recorded_default = [](const detail::type_description& type) {
    return field_defaults_of(record_of(type, "").value()).at("/0/0").at(2);
  };
  EXPECT_EQ(recorded_default(detail::description_of<new_wallet>()), "\3EUR");
  EXPECT_EQ(recorded_default(detail::description_of<wallet<numbered_payment>>()), "");
}

// -- random edits ---------------------------------------------------------------------------------

/// An edit that does the same in both releases. Each payment has a unique id.
struct random_edit {
  /// The kinds below this number are never ambiguous on their own.
  static constexpr std::uint64_t unambiguous_kinds = 7;
  static constexpr std::uint64_t kinds = 19;

  std::uint64_t kind;
  std::uint64_t seed;
  int new_id;

  template <class Payment>
  void apply(wallet<Payment>& x, const Payment& added) const {
    base::random rng{seed};
    auto& day = x.by_day[static_cast<int>(rng.below(2))];
    auto& list = rng.chance(60) ? x.recent : day ? *day : day.emplace();
    const auto at = list.begin() + static_cast<int>(rng.below(list.size() + 1));
    const bool has_element = at != list.end();
    const auto entry = std::min_element(x.by_id.begin(), x.by_id.end(),
                                        [](auto& a, auto& b) { return a.first < b.first; });
    const bool has_entry = entry != x.by_id.end();
    if (kind == 0)
      x.by_id[new_id] = added;
    else if (kind == 1 && has_element)
      list.erase(at);
    else if (kind == 2)
      std::rotate(list.begin(), at, list.end());
    else if (kind == 3 && has_entry)
      ++entry->second.cents;
    else if (kind == 4 && has_entry)
      x.by_id.erase(entry);
    else if (kind == 5)
      x.pending.reset();
    else if (kind == 6)
      x.disputed = new_id;
    else if (kind == 7 && has_element)
      *at = added;
    else if (kind == 8 && has_element)
      ++at->cents;
    else if (kind == 9)
      x.pending = added;
    else if (kind == 10 && x.pending)
      ++x.pending->cents;
    else if (kind == 11)
      x.disputed = added;
    else if (kind == 12 && x.disputed.index() == 1)
      ++std::get<1>(x.disputed).cents;
    else if (kind == 13 && x.pending)
      list.push_back(*std::exchange(x.pending, std::nullopt));
    else if (kind == 14 && has_entry)
      x.by_id[new_id] = x.by_id.extract(entry).mapped();
    else if (kind == 15 && has_element)
      std::swap(*at, x.pair[0]);
    else if (kind == 16)
      std::swap(x.pair[0], x.pair[1]);
    else if (kind == 17)
      x.pair = {x.pair[1], added};
    else
      list.insert(at, added);
  }

  /// Whether the edit assigns to `pair`. With another edit, that can look like a change in place.
  bool assigns_to_a_place() const {
    return kind >= 15 && kind <= 17;
  }
};

TEST(durable_unknown_fields, applies_random_edits_like_the_newer_release_or_refuses_them) {
  int accepted = 0;
  int refused = 0;
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    base::random rng{seed};
    const bool has_only_defaults = seed % 3 == 0;
    int last_id = 0;
    const auto draw = [&] {
      return random_edit{rng.below(random_edit::kinds), rng.below(1'000'000), ++last_id};
    };
    new_wallet first;
    first.pair[1].id = ++last_id;
    auto stored = store(first);
    for (int step = 0; step < 60 && !HasFailure(); ++step) {
      std::vector edits{draw()};
      if (rng.chance(40)) {
        auto state = load<new_payment>(stored);
        const bool is_default = has_only_defaults || rng.chance(30);
        edits[0].apply(state, {last_id, 0, is_default ? "EUR" : std::to_string(last_id)});
        stored = store(state);
        continue;
      }
      while (!edits[0].assigns_to_a_place() && rng.chance(40))
        if (const auto next = draw(); !next.assigns_to_a_place())
          edits.push_back(next);
      const bool is_accepted = run_in_old_release(stored, [&](auto& state) {
        for (const auto& edit : edits)
          edit.apply(state, {edit.new_id});
      });
      if (has_only_defaults
          || (edits.size() == 1 && edits[0].kind < random_edit::unambiguous_kinds))
        EXPECT_TRUE(is_accepted) << "step " << step;
      else
        ++(is_accepted ? accepted : refused);
    }
  }
  EXPECT_GT(refused, 500);
  EXPECT_GT(accepted, refused);
}

} // namespace quorate::durable::unknown_fields_test
