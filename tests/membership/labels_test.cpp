// How zones and client URLs are replicated.
#include "runtime/membership/labels.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/registrations.hpp"
#include "tests/membership/observing_leader.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::membership {
namespace {

using namespace situations;

struct labels_of_a_node : testing::Test {
  static constexpr node_id node{4};

  node_news make_label_report(const std::string& zone,
                              const std::optional<std::string>& url) const {
    const auto& row = *config.find(node);
    return {node, row.boot, row.address, row.versions, zone, url};
  }

  /// Applies the proposal, round-tripping the entry and the table through their encodings.
  void commit(const proposal& request) {
    const auto change = make_plan(config, request, see(config)).value().change;
    ASSERT_TRUE(config.apply(base::decode<delta>(base::encode(change)).value()));
    config.check_invariants();
    config = nodes_config::load(base::decode<nodes_table>(base::encode(config.to_table())).value())
               .value();
    EXPECT_EQ(config.current_digest(), change.result);
  }

  void commit_labels(const std::string& zone, const std::optional<std::string>& url) {
    auto request = wanted(lifecycle_event::update, initiator::node, {});
    request.updates = {make_label_report(zone, url)};
    commit(request);
    EXPECT_FALSE(is_row_outdated(config, *config.find(node), make_label_report(zone, url)));
  }

  nodes_config config = three_members_and_a_spare().config();
};

TEST_F(labels_of_a_node, keep_the_url_until_the_node_reports_another) {
  commit_labels("a", "http://n4:2379");
  commit_labels("b", std::nullopt);
  EXPECT_EQ(config.labels_of(node), (node_labels{node, "b", "http://n4:2379"}));
  commit_labels("", "");
  EXPECT_TRUE(config.labels().empty());
  EXPECT_EQ(config.to_table().format, 1);
}

TEST_F(labels_of_a_node, are_removed_with_it) {
  commit_labels("a", "http://n4:2379");
  commit(wanted(lifecycle_event::remove, initiator::operator_, {4}));
  EXPECT_TRUE(config.labels().empty());
}

TEST_F(labels_of_a_node, are_bounded) {
  EXPECT_FALSE(
    updated_labels(config, make_label_report(std::string(256, 'z'), std::string(513, 'u'))));
  commit_labels(std::string(255, 'z'), std::string(512, 'u'));
  EXPECT_EQ(config.labels_of(node).client_url.size(), 512U);
}

TEST_F(labels_of_a_node, are_rejected_if_duplicated_or_the_node_is_unknown) {
  auto table = config.to_table();
  table.labels = {{node, "a"}, {node, "b"}};
  EXPECT_EQ(nodes_config::load(table).error().code, errc::malformed);
  table.labels = {{node_id{9}, "a"}};
  EXPECT_EQ(nodes_config::load(table).error().code, errc::malformed);
}

} // namespace
} // namespace quorate::membership
