#include "apps/quorate/command/words.hpp"

#include "apps/quorate/verbs/nodes.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::app {

namespace {

using testing::HasSubstr;

TEST(op_ids, are_32_hexadecimal_digits) {
  const std::string text = "0123456789abcdef00112233445566ff";
  const auto read = parse_op_id(text);
  ASSERT_TRUE(read);
  EXPECT_EQ(to_string(*read), text);
  for (const char* wrong :
       {"", "1", "0123456789abcdef00112233445566f", "00000000000000000000000000000000",
        "0123456789abcdef00112233445566fg", "-123456789abcdef00112233445566ff"})
    EXPECT_FALSE(parse_op_id(wrong)) << wrong;
}

TEST(bytes_for_a_terminal, have_no_control_characters) {
  EXPECT_EQ(printable("n3 gamma"), "n3 gamma");
  EXPECT_EQ(printable("a\x1b[2Jb\n\tc\x7f"), "a?[2Jb??c?");
  EXPECT_EQ(printable("gr\xc3\xbc\xc3\x9f"), "gr\xc3\xbc\xc3\x9f");
  EXPECT_EQ(printable("\xff\xc3"), "??");
  EXPECT_EQ(printable("\xc2\x9b"
                      "2J"),
            "?2J"); // A C1 control, which some terminals obey.
}

TEST(words_for_a_shell, are_one_word_again) {
  EXPECT_EQ(shell_quoted("db1:7400"), "db1:7400");
  EXPECT_EQ(shell_quoted("[::1]:7400"), "'[::1]:7400'");
  EXPECT_EQ(shell_quoted("it's $HOME"), "'it'\\''s $HOME'");
  EXPECT_EQ(shell_quoted(""), "''");
}

nodes_view two_nodes(const std::string& first, const std::string& second) {
  nodes_view view;
  view.rows.resize(2);
  view.rows[0].record.id = node_id{1};
  view.rows[0].record.name = first;
  view.rows[1].record.id = node_id{2};
  view.rows[1].record.name = second;
  return view;
}

TEST(a_node, is_named_by_id_or_name) {
  const auto view = two_nodes("alpha", "beta");
  for (const char* typed : {"n2", "2", "beta", "id:2", "name:beta"}) {
    const auto id = node_named(typed, view);
    ASSERT_TRUE(id) << typed;
    EXPECT_EQ(*id, node_id{2}) << typed;
  }
  // A removed one has no row any more; the cluster knows it.
  EXPECT_EQ(*node_named("id:7", view), node_id{7});
  for (const char* typed : {"gamma", "", "n", "0", "n0", "name:n2", "-1", "4294967296",
                            "id:", "id:0", "id:beta", "id:n2", "name:", "name:2"})
    EXPECT_EQ(node_named(typed, view).error().code, errc::unknown_node) << typed;
}

TEST(a_node, is_found_by_a_name_that_resembles_the_id_of_another_node) {
  const auto view = two_nodes("n2", "n1");
  EXPECT_EQ(*node_named("n2", view), node_id{1});
  EXPECT_EQ(*node_named("name:n2", view), node_id{1});
  EXPECT_EQ(*node_named(to_string(node_id{2}), view), node_id{2});
}

TEST(a_node, whose_id_is_typed_like_a_name_is_suggested) {
  const auto view = two_nodes("n1", "beta");
  EXPECT_EQ(node_named("n2", view).error().message,
            "No node has the name 'n2'. For the node with the id 2, whose name is beta, write "
            "'id:2'.");
  EXPECT_EQ(node_named("n3", view).error().message, "No node has the name 'n3'.");
}

TEST(a_node, whose_name_is_the_number_of_another_node_needs_a_prefix) {
  const auto view = two_nodes("2", "1");
  const auto id = node_named("2", view);
  ASSERT_FALSE(id);
  EXPECT_EQ(id.error().code, errc::invalid_argument);
  EXPECT_THAT(id.error().message, HasSubstr("'id:2' or 'name:2'"));
  EXPECT_EQ(*node_named("name:2", view), node_id{1});
  EXPECT_EQ(*node_named("id:2", view), node_id{2});
  EXPECT_EQ(*node_named("2", two_nodes("1", "2")), node_id{2});
}

TEST(a_node, that_came_back_on_another_disk_has_the_name_and_not_its_lost_row) {
  auto view = two_nodes("alpha", "alpha");
  view.rows[0].record.lost = true;
  EXPECT_EQ(*node_named("alpha", view), node_id{2});
}

} // namespace

} // namespace quorate::app
