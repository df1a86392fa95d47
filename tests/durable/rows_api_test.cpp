// The tables of durable entities through the public interface.
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::rows_api_test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

struct book {
  QUORATE_SCHEMA("book", 1)
};
struct run_script {
  QUORATE_SCHEMA("run_script", 1)
};
struct entry {
  std::string text{};
  QUORATE_SCHEMA("entry", 1, text)
};
struct entry_with_stars {
  std::string text{};
  int stars = 3;
  QUORATE_SCHEMA("entry", 1, text, stars)
};
struct entry_v2 {
  std::size_t length = 0;
  QUORATE_SCHEMA("entry", 2, length)
};
struct entry_with_other_type {
  int text = 0;
  QUORATE_SCHEMA("entry", 1, text)
};

constexpr table<int, entry> entries{"entries"};
constexpr table<std::pair<std::string, int>, entry> by_word{"by/word"};
using entity = durable_entity<book>;
using behavior = durable_behavior<book>;

std::string keys_of(const row_list<int, entry>& rows) {
  std::string out;
  for (const auto& [key, row] : rows)
    out += std::to_string(key) + ' ';
  return out;
}

class rows_api : public testing::Test {
protected:
  result<void> replace_host(behavior tables) {
    host.reset();
    tables.on<run_script>([this](entity& self, const run_script&) { script(self); });
    durable_options options;
    options.shards.count = 2;
    options.on_problem = [](const std::string&, const error&) {};
    auto joined = durable_entities::join(store, "books", tables, options);
    if (!joined)
      return joined.error();
    host = std::move(*joined);
    return {};
  }
  void SetUp() override {
    ASSERT_TRUE(replace_host(behavior{}.use(entries, by_word)));
  }

  /// Returns the text of the error, if any.
  std::string run(std::function<void(entity&)> actions, const std::string& key = "k") {
    script = std::move(actions);
    const auto done = host->request(key, run_script{}, {{}, 2min});
    return done ? "" : to_string(done.error());
  }
  void fill(int count, const std::string& key = "k") {
    for (int first = 0; first < count; first += 500)
      ASSERT_EQ("", run(
                      [&](entity& self) {
                        for (int row = first; row < std::min(count, first + 500); ++row)
                          self[entries].put(row, {"text"});
                      },
                      key));
  }
  std::uint64_t stored_rows() {
    return list_durable_sets(store).value().at(0).rows;
  }

  local_cluster cluster = start_single_node();
  client store = cluster.client();
  std::function<void(entity&)> script;
  std::optional<durable_entities> host;
};

TEST_F(rows_api, shows_a_handler_its_own_changes_in_order) {
  fill(6);
  const auto check = [](entity& self) {
    const auto rows = self[entries];
    EXPECT_EQ(rows.size(), 5U);
    EXPECT_EQ(keys_of(rows.first(9)), "-4 1 2 4 5 ");
    EXPECT_EQ(keys_of(rows.from(2, 2)), "2 4 ");
    EXPECT_EQ(keys_of(rows.after(2, 1)), "4 ");
    EXPECT_EQ(keys_of(rows.last(2)), "5 4 ");
    EXPECT_EQ(keys_of(rows.before(4, 9)), "2 1 -4 ");
    EXPECT_EQ(rows.get(1).value().text, "new");
    EXPECT_FALSE(rows.contains(0) || rows.get(3));
    EXPECT_TRUE(self[by_word].empty());
  };
  EXPECT_EQ("", run([&](entity& self) {
              EXPECT_EQ(self[entries].erase_before(2), 2U);
              self[entries].put(1, {"new"});
              self[entries].put(-4, {});
              EXPECT_TRUE(self[entries].erase(3));
              EXPECT_FALSE(self[entries].erase(3));
              self[by_word].put({"word", 1}, {});
              self[by_word].clear();
              check(self);
              self.passivate();
            }));
  EXPECT_EQ("", run(check));
}

TEST_F(rows_api, keeps_the_last_rows) {
  EXPECT_EQ("", run([](entity& self) {
              EXPECT_EQ(self[entries].keep_last(0), 0U);
              for (const int key : {-7, 0, 5, 900})
                self[entries].put(key, {});
              self[by_word].put({"word", 1}, {});
              EXPECT_EQ(self[entries].keep_last(4), 0U);
            }));
  EXPECT_EQ("", run([](entity& self) {
              self[entries].put(901, {});
              EXPECT_EQ(self[entries].keep_last(2), 3U);
              self.passivate();
            }));
  EXPECT_EQ("", run([](entity& self) {
              EXPECT_EQ(self[entries].first(1).at(0).first, 900);
              EXPECT_EQ(self[entries].keep_last(0), 2U);
              EXPECT_EQ(self[by_word].size(), 1U);
            }));
}

TEST_F(rows_api, fails_the_whole_call_with_a_clear_error) {
  const auto after_a_put = [this](const std::function<void(entity&)>& misuse) {
    return run([&](entity& self) {
      self[entries].put(1, {});
      misuse(self);
    });
  };
  EXPECT_THAT(after_a_put([](entity& self) { self[table<int, entry>{"typo"}].put(1, {}); }),
              HasSubstr("'typo'"));
  EXPECT_THAT(after_a_put([](entity& self) {
                self[by_word].put({std::string(1'024, 'x'), 0}, {});
              }),
              HasSubstr("1 KiB"));
  EXPECT_THAT(after_a_put([](entity& self) { self[entries].put(2, {std::string(1 << 19, 'x')}); }),
              HasSubstr("512 KiB"));
  EXPECT_EQ(stored_rows(), 0U);
}

TEST_F(rows_api, lists_rows_with_their_tables_and_keys) {
  ASSERT_EQ("", run([](entity& self) { self[by_word].put({"a/b", -2}, {"text"}); }, "x/y"));
  fill(3, "x");
  const auto items = list_durable_items(store, "books", durable_item_kind::row, "x/y")->items;
  ASSERT_EQ(items.size(), 1U);
  EXPECT_EQ(items[0].key + ' ' + items[0].table + ' ' + items[0].row_key + ' ' + items[0].json,
            R"(x/y by/word ["a/b",-2] {"text":"text"})");
}

TEST_F(rows_api, deletes_more_rows_than_one_transaction_may) {
  fill(101'000, "removed");
  fill(12'000, "expired");
  ASSERT_EQ("", run([](entity& self) { self.erase_after(1ms); }, "expired"));
  ASSERT_TRUE(remove_durable_entity(store, "books", "removed"));
  EXPECT_TRUE(wait_until([&] { return stored_rows() == 0; }));
  EXPECT_EQ("", run([](entity& self) { EXPECT_TRUE(self[entries].empty()); }, "removed"));
}

TEST_F(rows_api, keeps_a_field_that_only_a_newer_release_knows) {
  static constexpr table<int, entry_with_stars> newer{"entries"};
  fill(2);
  ASSERT_TRUE(replace_host(behavior{}.use(by_word, newer)));
  ASSERT_EQ("", run([](entity& self) { self[newer].put(1, {"newer", 5}); }));
  ASSERT_TRUE(replace_host(behavior{}.use(by_word, entries)));
  ASSERT_EQ("", run([](entity& self) { self[entries].put(1, {"older"}); }));
  ASSERT_TRUE(replace_host(behavior{}.use(by_word, newer)));
  EXPECT_EQ("", run([](entity& self) {
              EXPECT_EQ(self[newer].get(0).value().stars, 3);
              EXPECT_EQ(self[newer].get(1).value().stars, 5);
              EXPECT_EQ(self[newer].get(1).value().text, "older");
            }));
}

TEST_F(rows_api, needs_a_conversion_for_another_version) {
  static constexpr table<int, entry_v2> converted{"entries"};
  fill(1);
  EXPECT_FALSE(replace_host(behavior{}.use(by_word, table<int, entry_with_other_type>{"entries"})));
  EXPECT_THAT(
    replace_host(behavior{}.use(by_word, table<std::string, entry>{"entries"})).error().message,
    HasSubstr("The keys of the table 'entries'"));
  ASSERT_TRUE(replace_host(behavior{}.use(by_word, converted)));
  EXPECT_THAT(run([](entity& self) { self[converted].get(0); }), HasSubstr("malformed"));
  ASSERT_TRUE(replace_host(
    behavior{}.use(by_word, converted).upgrade_from<entry>(converted, [](const entry& x) {
      return entry_v2{x.text.size()};
    })));
  EXPECT_EQ("", run([](entity& self) { EXPECT_EQ(self[converted].get(0).value().length, 4U); }));
}

} // namespace
} // namespace quorate::rows_api_test
