// Tests the roster logic of `member add`, `update_peer_urls`, `promote` and `remove`, without a
// cluster.
#include "service/etcd/rpc/roster.hpp"

#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/members.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::etcd {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

/// A roster with three voters and a target size of three. Node N has the address `nN:2380`.
struct a_roster : testing::Test {
  static constexpr auto added_member_id = provisional_member_id(7);
  static constexpr auto second_added_member_id = provisional_member_id(8);

  a_roster() {
    for (const std::uint32_t id : {1, 2, 3})
      set_node(id, node_role::voter);
  }

  /// Applies `change` to the node table, and rebuilds the roster from its serialized announcements.
  template <class Change>
  void change_nodes(Change change) {
    auto nodes = members.nodes();
    change(nodes.rows);
    members = roster{nodes,
                     parse_announcements(format_announcements(members.announcements(), 1), 1)};
  }
  void set_node(std::uint32_t id, node_role role, const std::string& address = {}) {
    node_row row{{node_id{id}, "n" + std::to_string(id)}, role};
    row.record.address = address.empty() ? row.record.name + ":2380" : address;
    row.record.state = role == node_role::voter ? node_state::member : node_state::auto_join;
    row.record.learner = role == node_role::learner;
    change_nodes(
      [&](auto& rows) { (id > rows.size() ? rows.emplace_back() : rows[id - 1]) = row; });
  }
  void remove_last_node() {
    change_nodes([](auto& rows) { rows.pop_back(); });
  }

  /// Lists the members, omitting the first two.
  std::vector<std::string> listed_members() const {
    std::vector<std::string> out;
    for (const auto& each : to_etcd_members(members, {}))
      out.push_back((each.name().empty() ? "unstarted" : each.name()) + ' ' + each.peerurls(0)
                    + (each.islearner() ? " learner" : ""));
    out.erase(out.begin(), out.begin() + 2);
    return out;
  }

  static constexpr auto third_member_line = "n3 http://n3:2380";
  roster members;
};

TEST_F(a_roster, lists_an_added_member_before_and_after_it_starts) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://other:1", "https://n4:2380"}, false));
  EXPECT_THAT(listed_members(), ElementsAre(third_member_line, "unstarted http://other:1"));
  set_node(4, node_role::outsider);
  EXPECT_THAT(listed_members(), ElementsAre(third_member_line, "n4 http://n4:2380 learner"));
  set_node(4, node_role::voter);
  EXPECT_THAT(listed_members(), ElementsAre(third_member_line, "n4 http://n4:2380"));
  EXPECT_EQ(members.find_node(added_member_id), members.find_node(etcd_member_id(node_id{4})));
  remove_last_node();
  EXPECT_THAT(members.announcements(), IsEmpty());
}

TEST_F(a_roster, grows_by_one_for_each_member_that_is_added) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, false));
  EXPECT_EQ(members.target_size(), 4U);
  set_node(4, node_role::learner);
  ASSERT_TRUE(members.add_member(second_added_member_id, {"http://n5:2380"}, false));
  EXPECT_EQ(members.target_size(), 5U);
  ASSERT_TRUE(members.cancel_member_add(second_added_member_id));
  EXPECT_EQ(members.target_size(), 4U);
  EXPECT_EQ(members.cancel_member_add(second_added_member_id).message, texts::member_unknown);
}

TEST_F(a_roster, keeps_its_target_while_a_member_is_replaced) {
  remove_last_node();
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n3:2380"}, false));
  EXPECT_EQ(members.target_size(), 3U);
  ASSERT_TRUE(members.cancel_member_add(added_member_id));
  EXPECT_EQ(members.target_size(), 3U);
}

TEST_F(a_roster, keeps_its_live_voters_until_an_added_member_votes) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, false));
  for (const auto role : {node_role::outsider, node_role::learner, node_role::voter}) {
    EXPECT_FALSE(members.check_live_voter_removal(node_id{1}));
    set_node(4, role);
    EXPECT_TRUE(members.check_live_voter_removal(node_id{4}));
    EXPECT_EQ(members.target_size_after_removal(node_id{4}), 3U);
  }
  EXPECT_TRUE(members.check_live_voter_removal(node_id{1}));
}

TEST_F(a_roster, undoes_one_raise_of_the_target_with_each_removal) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, false));
  set_node(4, node_role::voter);
  ASSERT_TRUE(members.add_member(second_added_member_id, {"http://n5:2380"}, true));
  set_node(5, node_role::learner);
  EXPECT_EQ(members.target_size_after_removal(node_id{5}), 4U) << "a learner has no place";
  ASSERT_TRUE(members.promote(second_added_member_id));
  set_node(5, node_role::voter);
  for (const std::uint32_t id : {1, 2}) {
    members.lower_target_size(node_id{id}, members.target_size_after_removal(node_id{id}));
    change_nodes([](auto& rows) { rows.erase(rows.begin()); });
    EXPECT_EQ(members.target_size(), 5 - id);
  }
  EXPECT_EQ(members.target_size_after_removal(node_id{3}), 3U);
}

TEST_F(a_roster, completes_a_replacement_in_which_a_spare_took_the_new_place) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n5:2380"}, false));
  set_node(4, node_role::voter);
  set_node(5, node_role::learner);
  EXPECT_TRUE(members.check_live_voter_removal(node_id{1}));
  EXPECT_EQ(members.target_size_after_removal(node_id{1}), 3U);
}

TEST_F(a_roster, keeps_the_target_on_withdrawal_if_a_spare_filled_the_vacancy) {
  set_node(4, node_role::learner);
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n5:2380"}, false));
  set_node(4, node_role::voter);
  ASSERT_TRUE(members.cancel_member_add(added_member_id));
  EXPECT_EQ(members.target_size(), 4U);
}

TEST_F(a_roster, raises_the_target_when_a_learner_is_promoted) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, true));
  EXPECT_THAT(listed_members(), ElementsAre(third_member_line, "unstarted http://n4:2380 learner"));
  EXPECT_EQ(members.promote(added_member_id).message, texts::learner_not_ready);
  set_node(4, node_role::outsider);
  EXPECT_EQ(members.promote(added_member_id).message, texts::learner_not_ready);
  set_node(4, node_role::learner);
  EXPECT_EQ(members.target_size(), 3U);
  for (int times = 0; times < 2; ++times) {
    EXPECT_TRUE(members.promote(added_member_id));
    EXPECT_EQ(members.target_size(), 4U);
  }
  set_node(4, node_role::voter);
  EXPECT_EQ(members.promote(added_member_id).message, texts::not_a_learner);
}

TEST_F(a_roster, accepts_one_promote_for_a_learner_that_already_votes) {
  remove_last_node();
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n3:2380"}, true));
  set_node(3, node_role::voter);
  EXPECT_TRUE(members.promote(etcd_member_id(node_id{3})));
  EXPECT_EQ(members.promote(added_member_id).message, texts::not_a_learner);
  EXPECT_EQ(members.target_size(), 3U);
}

TEST_F(a_roster, has_as_many_learners_as_warm_spares) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, true));
  for (const auto role : {node_role::outsider, node_role::learner}) {
    EXPECT_EQ(members.add_member(second_added_member_id, {"http://n5:2380"}, true).message,
              texts::too_many_learners);
    set_node(4, role);
  }
  EXPECT_EQ(members.add_member(second_added_member_id, {"http://n5:2380"}, true).message,
            texts::too_many_learners);
  set_node(5, node_role::outsider);
  EXPECT_THAT(members.promote(etcd_member_id(node_id{5})).message, HasSubstr("quorate target"));
}

TEST_F(a_roster, lists_updated_urls_until_the_address_changes) {
  ASSERT_TRUE(members.update_peer_urls(etcd_member_id(node_id{3}), {"http://new:1"}));
  set_node(3, node_role::voter);
  EXPECT_THAT(listed_members(), ElementsAre("n3 http://new:1"));
  set_node(3, node_role::voter, "elsewhere:1");
  EXPECT_THAT(listed_members(), ElementsAre("n3 http://elsewhere:1"));
  EXPECT_THAT(members.announcements(), IsEmpty());
}

TEST_F(a_roster, matches_an_unstarted_member_by_its_updated_url) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://typo:2380"}, false));
  ASSERT_TRUE(members.update_peer_urls(added_member_id, {"http://n4:2380"}));
  set_node(4, node_role::voter);
  EXPECT_THAT(listed_members(), ElementsAre(third_member_line, "n4 http://n4:2380"));
}

TEST_F(a_roster, rejects_duplicate_addresses) {
  ASSERT_TRUE(members.add_member(added_member_id, {"http://n4:2380"}, false));
  for (const auto* url : {"http://n1:2380", "https://n4:2380"}) {
    EXPECT_EQ(members.add_member(second_added_member_id, {url}, false).message,
              texts::peer_urls_exist);
    EXPECT_EQ(members.update_peer_urls(etcd_member_id(node_id{2}), {url}).message,
              texts::peer_urls_exist);
  }
  EXPECT_EQ(members.announcements().size(), 1U);
  EXPECT_EQ(members.target_size(), 4U);
}

TEST_F(a_roster, rejects_invalid_peer_urls) {
  std::vector<std::vector<std::string>> refused{
    {}, std::vector<std::string>(9, "http://a:1"), {"http://" + std::string(300, 'a') + ":1"}};
  for (const auto* url : {"", "http", "a:1", "://a:1", "mailto://a:1", "http://a", "http://:1",
                          "http://a:", "http://a:0", "http://a:65536", "http://a:1/path",
                          "http://a b:1", "http://a\n:1", "http://\xff:1"})
    refused.push_back({url});
  for (const auto& urls : refused) {
    EXPECT_EQ(members.add_member(added_member_id, urls, false).message, texts::peer_urls_invalid);
    EXPECT_EQ(members.update_peer_urls(etcd_member_id(node_id{1}), urls).message,
              texts::peer_urls_invalid);
  }
  EXPECT_EQ(members.target_size(), 3U);
  EXPECT_TRUE(members.add_member(added_member_id, {"https://[::1]:2380"}, false));
}

constexpr auto announcements_v1_text = "1 77\n"
                                       "8589934599 0 extra_member - http://a:1 https://b:2\n"
                                       "8589934600 4 learner -\n"
                                       "0 2 member old:1 http://new:1\n";

TEST(announcements, keep_their_storage_format) {
  const std::vector<member_announcement> all{
    {provisional_member_id(7),
     {},
     member_addition_kind::extra_member,
     {},
     {"http://a:1", "https://b:2"}},
    {provisional_member_id(8), node_id{4}, member_addition_kind::learner, {}, {}},
    {0, node_id{2}, member_addition_kind::member, "old:1", {"http://new:1"}}};
  EXPECT_EQ(format_announcements(all, 77), announcements_v1_text);
  EXPECT_EQ(format_announcements(parse_announcements(announcements_v1_text, 77), 77),
            announcements_v1_text);
}

TEST(announcements, are_ignored_by_a_restored_cluster) {
  EXPECT_THAT(parse_announcements(announcements_v1_text, 7), IsEmpty());
}

TEST(announcements, skip_malformed_lines) {
  for (const std::string line :
       {"", "words", "0 0 member - http://a:1", "8589934601 0 member -", "8589934601 5 other -",
        "8589934601 0 member - \xff", "4294967297 2 member -"})
    EXPECT_EQ(parse_announcements(announcements_v1_text + line + '\n', 77).size(), 3U) << line;
}

} // namespace
} // namespace quorate::etcd
