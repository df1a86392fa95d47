// Tests snapshot streaming. The content is tested in tests/backup, and against etcd in ../clients.
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/etcd/rpc/stream_reader.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace quorate::etcd {
namespace {

using snapshot_reader = stream_reader<pb::SnapshotRequest, pb::SnapshotResponse>;

class a_snapshot_stream : public cluster_fixture {
public:
  a_snapshot_stream() {
    for (const auto* key : {"a", "b", "c", "d", "e"})
      EXPECT_TRUE(put(key, std::string(1 << 20, *key)).status);
  }

  std::unique_ptr<snapshot_reader> request_snapshot() {
    auto out = std::make_unique<snapshot_reader>(
      [this](ready_callback on_ready) { return service.snapshot(std::move(on_ready)); });
    out->send({});
    return out;
  }
};

TEST_F(a_snapshot_stream, reports_remaining_bytes_with_each_chunk) {
  const auto reader = request_snapshot();
  std::string file;
  std::uint64_t total_bytes = 0;
  while (const auto next = reader->next()) {
    file += next->blob();
    total_bytes = total_bytes != 0 ? total_bytes : file.size() + next->remaining_bytes();
    EXPECT_EQ(file.size() + next->remaining_bytes(), total_bytes);
    EXPECT_LT(next->blob().size(), 1U << 20);
  }
  EXPECT_TRUE(reader->underlying_stream().final_outcome().value());
  EXPECT_EQ(file.size(), total_bytes);
  EXPECT_NE(file.find(std::string(1 << 20, 'e')), std::string::npos);
}

TEST_F(a_snapshot_stream, does_not_block_writes_while_unread_and_stops_on_disconnect) {
  auto first = request_snapshot();
  ASSERT_TRUE(first->next());
  const auto second = request_snapshot();
  EXPECT_TRUE(put("meanwhile", "written").status);
  first.reset();
  std::string file;
  while (const auto next = second->next())
    file += next->blob();
  EXPECT_NE(file.find("meanwhile"), std::string::npos);
}

} // namespace
} // namespace quorate::etcd
