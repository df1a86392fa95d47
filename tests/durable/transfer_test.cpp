// The export and the import of entities through the public interface.
#include "quorate/internal/durable.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/schema/text_forms.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <set>
#include <sstream>

namespace transfer_test {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

struct old_shelf {
  int count = 0;
  QUORATE_SCHEMA("shelf", 1, count)
};
struct shelf {
  std::int64_t count = 0;
  std::string label{};
  double weight = 0;
  QUORATE_SCHEMA("shelf", 2, count, label, weight)
};
struct item {
  std::string text{};
  QUORATE_SCHEMA("item", 1, text)
};
/// Sets the state, and adds rows.
struct stock_up {
  shelf state{};
  int first_row = 0;
  int rows = 0;
  QUORATE_SCHEMA("stock_up", 1, state, first_row, rows)
};

constexpr quorate::table<std::pair<std::string, int>, item> items{"items"};

class entity_transfer : public testing::Test {
protected:
  entity_transfer() {
    options.shards.count = 4;
    options.on_problem = [](const std::string&, const quorate::error&) {};
  }

  quorate::durable_entities join(const std::string& set) const {
    const auto on_stock_up = [](quorate::durable_entity<shelf>& self, const stock_up& x) {
      self.state() = x.state;
      for (int row = x.first_row; row < x.first_row + x.rows; ++row)
        self[items].put({"a/b", -row}, {"text"});
    };
    quorate::durable_behavior<shelf> behavior;
    behavior.use(items).on<stock_up>(on_stock_up).upgrade_from<old_shelf>([](const old_shelf& x) {
      return shelf{x.count, "upgraded"};
    });
    return quorate::durable_entities::join(store, set, behavior, options).value();
  }
  std::string lines_of(const std::string& set, const quorate::export_options& selection = {}) {
    std::ostringstream out;
    exported = export_durable_entities(store, set, out, selection).value();
    return out.str();
  }
  /// Returns the counts of created, replaced and unchanged entities, and all failures.
  std::string import(const std::string& set, const std::string& lines,
                     const quorate::import_options& settings = {}) const {
    std::istringstream in{lines};
    const auto done = import_durable_entities(store, set, in, settings);
    if (!done)
      return to_string(done.error());
    auto out = std::to_string(done->created) + ' ' + std::to_string(done->replaced) + ' '
               + std::to_string(done->unchanged);
    for (const auto* failures : {&done->bad_lines, &done->conflicts})
      for (const auto& each : failures->listed)
        out += "; " + std::to_string(each.line) + ": " + each.cause;
    return out;
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
  quorate::durable_options options;
  quorate::export_outcome exported;
};

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  return text.replace(text.find(from), from.size(), to);
}

/// Returns the lines of an export in an order that doesn't depend on shards or on the storage.
std::multiset<std::string> unordered(const std::string& lines) {
  std::multiset<std::string> out;
  std::istringstream in{lines};
  for (std::string line; std::getline(in, line);)
    out.insert(line);
  return out;
}

TEST_F(entity_transfer, copies_states_and_rows_exactly) {
  const auto from = join("from");
  const auto to = join("to");
  from.request("a", stock_up{{std::numeric_limits<std::int64_t>::min(), "\"\né"}, 0, 2}).value();
  from.request("a\xff", stock_up{{1, "", 0.1}}).value();
  for (const int first : {0, 400})
    from.request("many", stock_up{{2}, first, 400}).value();
  const auto lines = lines_of("from");
  EXPECT_EQ(std::pair(exported.entities, exported.rows), std::pair(3UL, 802UL));
  EXPECT_EQ(import("to", lines, {false, {}, true}), "3 0 0");
  EXPECT_EQ(lines_of("to"), "");
  EXPECT_EQ(import("to", lines), "3 0 0");
  EXPECT_EQ(unordered(lines_of("to")), unordered(lines));
  EXPECT_EQ(import("to", lines), "0 0 3");
  EXPECT_EQ(unordered(lines_of("from", {"a"})).size(), 3U);
  EXPECT_EQ(unordered(lines_of("from", {"a", true})).size(), 4U);
}

TEST_F(entity_transfer, exports_an_entity_once_that_gets_its_first_row_meanwhile) {
  const auto host = join("s");
  host.request("k", stock_up{{1}}).value();
  quorate::export_options busy;
  busy.progress = [&](const auto&) { host.request("k", stock_up{{1}, 0, 1}).value(); };
  EXPECT_EQ(unordered(lines_of("s", busy)).size(), 1U);
}

TEST_F(entity_transfer, overwrites_only_on_request_and_only_what_was_inspected) {
  const auto host = join("s");
  host.request("k", stock_up{{1}, 0, 3}).value();
  const auto inspected = lines_of("s");
  const auto repaired = replaced(replaced(inspected, R"("count":"1")", R"("count":7)"), "-2", "-9");
  EXPECT_THAT(import("s", repaired), StartsWith("0 0 0; 1: The entity exists."));
  EXPECT_EQ(import("s", repaired, {true}), "0 1 0");
  EXPECT_EQ(import("s", repaired, {true}), "0 0 1");
  EXPECT_THAT(lines_of("s"),
              AllOf(HasSubstr(R"("count":"7")"), HasSubstr("-9"), testing::Not(HasSubstr("-2"))));

  const auto conflict = import("s", inspected, {true});
  EXPECT_THAT(conflict, HasSubstr("has changed since its export. Its stamp is "));
  EXPECT_EQ(import("s", inspected, {true, conflict.substr(conflict.size() - 17, 16)}), "0 1 0");
  EXPECT_EQ(lines_of("s"), inspected);

  quorate::remove_durable_entity(store, "s", "k").value();
  EXPECT_THAT(import("s", repaired, {true}), HasSubstr("erased since its export"));
  EXPECT_EQ(lines_of("s"), "");
}

TEST_F(entity_transfer, continues_an_entity_that_an_interruption_has_left_incomplete) {
  const auto from = join("from");
  const auto to = join("to");
  from.request("k", stock_up{{1}, 0, 500}).value();
  const auto lines = lines_of("from");
  quorate::import_options interrupted;
  interrupted.progress = [this](const quorate::import_outcome&) {
    if (!lines_of("to").empty())
      throw std::runtime_error{"interrupted"};
  };
  EXPECT_THROW(import("to", lines, interrupted), std::runtime_error);
  EXPECT_EQ(exported.rows, 200U);
  EXPECT_EQ(import("to", lines), "1 0 0");
  EXPECT_EQ(lines_of("to"), lines);
}

TEST_F(entity_transfer, changes_nothing_if_any_line_is_bad) {
  const auto host = join("s");
  const std::string good = R"({"key": "good", "state": {}})"
                           "\n";
  const std::string row = R"({"key": "good", "table": "items", "row_key": ["a", 1], "row": {}})";
  const std::pair<std::string, std::string> cases[]{
    {R"({"key": "k", "state": {"count": 1.5}})", "2: The field 'state.count'"},
    {R"({"key": "k", "state": {"cuont": 1}})", "2: The field 'state.cuont'"},
    {R"({"key": "k", "state": {}, "version": 3})", "2: The fields 'type' and 'version'"},
    {R"({"key": "k", "state": {}, "timers": []})", "2: The field 'timers'"},
    {R"({"key": "k", "state": {}, "stamp": 1})", "2: The field 'stamp'"},
    {R"({"key": "k", "state": {}, "rows": 1})", "2: The field 'rows' is 1, but 0 rows follow"},
    {R"({"key": "k", "state": {"label": "cut off)", "2: Each line must be a whole JSON object"},
    {R"({"key": "k", "state": null})", "2: The field 'state'"},
    {R"({"key": "k"})", "2: The field 'state' is missing"},
    {R"({"key": "", "state": {}})", "2: The field 'key'"},
    {std::string(5 << 20, ' ') + R"({"key": "k", "state": {}})", "2: A line is limited"},
    {good, "2: The field 'key' repeats"},
    {replaced(row, "good", "other"), "2: The field 'key' differs"},
    {replaced(row, "items", "other"), "2: The field 'table'"},
    {replaced(row, "1]", "3000000000]"), "2: The field 'row_key"},
    {row + "\r\n" + replaced(row, ", 1]", ",1]"), "3: The field 'row_key' repeats"},
  };
  for (const auto& [bad, expected] : cases)
    EXPECT_THAT(import("s", good + bad), StartsWith("0 0 0; " + expected)) << bad.substr(0, 100);
  EXPECT_THAT(import("s", "\n"), HasSubstr("no entities"));
  EXPECT_EQ(lines_of("s"), "");
}

TEST_F(entity_transfer, checks_the_size_of_all_rows_before_it_writes_any) {
  const auto host = join("s");
  std::string lines = R"({"key": "k"})";
  for (int row = 0; row < 135; ++row)
    lines += "\n"
             R"({"key": "k", "table": "items", "row_key": ["a", )"
             + std::to_string(row) + R"(], "row": {"text": ")" + std::string(500'000, 'x')
             + R"("}})";
  EXPECT_THAT(import("s", lines), StartsWith("0 0 0; 1: The entity's rows exceed 64 MiB"));
  EXPECT_EQ(lines_of("s"), "");
}

TEST_F(entity_transfer, upgrades_an_old_version) {
  const auto host = join("s");
  EXPECT_EQ(import("s", R"({"key": 17, "version": 1, "state": {"count": 4}})"), "1 0 0");
  EXPECT_THAT(lines_of("s"), AllOf(StartsWith(R"({"key":"17")"), HasSubstr(R"("upgraded")")));
}

TEST_F(entity_transfer, escapes_what_json_would_change) {
  const auto host = join("s");
  const auto copy = join("copy");
  host.request("binary", stock_up{{1, "\xff", std::numeric_limits<double>::infinity()}}).value();
  const auto lines = lines_of("s");
  EXPECT_THAT(lines, HasSubstr(R"("count":"1","label":{"@bytes":"Af8="},"weight":{"@bytes":)"));
  EXPECT_EQ(import("s", lines), "0 0 1");
  std::string key;
  quorate::detail::write_row_key(std::pair{std::string{"\xff"}, 1}, key);
  const auto row = R"({"key":"binary","table":"items","row_key":{"@bytes":")"
                   + quorate::base::to_base64(key) + "\"},";
  EXPECT_EQ(import("copy", lines + row + R"("row":{}})"), "1 0 0");
  EXPECT_THAT(lines_of("copy"), AllOf(HasSubstr(R"("label":{"@bytes":"Af8="})"), HasSubstr(row)));
  EXPECT_THAT(import("copy", R"({"key":"k","state":{"label":{"@bytes":"Ag=="}}})"),
              HasSubstr("'state.label' has an invalid escape"));
}

TEST_F(entity_transfer, escapes_a_state_whose_json_is_too_long_for_a_line) {
  const auto host = join("s");
  const auto copy = join("copy");
  host.request("k", stock_up{{1, std::string(900'000, '\1')}}).value();
  const auto lines = lines_of("s");
  EXPECT_NE(lines.find(R"("state":{"@stored":")"), lines.npos);
  EXPECT_EQ(import("copy", lines), "1 0 0");
  EXPECT_TRUE(lines_of("copy") == lines);
}

TEST_F(entity_transfer, reads_a_set_in_sql_and_notices_its_changes) {
  const quorate::testing::memory_database database;
  options.database = database.handle();
  const auto host = join("s");
  for (int key = 1; key <= 300; ++key)
    host.request(std::to_string(key), stock_up{{key}, 0, key == 7 ? 1 : 0}).value();
  std::ostringstream incomplete;
  EXPECT_EQ(quorate::code_of(export_durable_entities(store, "s", incomplete)),
            quorate::errc::invalid_argument);
  const auto lines = lines_of("s", {{}, false, options.database});
  EXPECT_EQ(std::pair(exported.entities, exported.rows), std::pair(300UL, 1UL));
  host.request("5", stock_up{{-5}}).value();
  const auto edited = replaced(replaced(lines, R"(t":"5")", R"(t":55)"), R"(t":"6")", R"(t":66)");
  EXPECT_THAT(import("s", edited, {true}),
              AllOf(StartsWith("0 1 298; "), HasSubstr("has changed since its export")));
  EXPECT_THAT(lines_of("s", {"6", false, options.database}), HasSubstr(R"("count":"66")"));
}

TEST_F(entity_transfer, needs_a_host_only_for_an_import) {
  join("s").request("k", stock_up{{1}}).value();
  const auto lines = lines_of("s");
  EXPECT_EQ(exported.entities, 1U);
  EXPECT_THAT(import("s", lines), StartsWith("unreachable"));
  EXPECT_THAT(import("other", lines), StartsWith("key_absent"));
}

} // namespace
} // namespace transfer_test
