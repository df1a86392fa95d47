// Records of each format, which every later build has to read. A new format gets a file of its own.
#include "quorate/testing/storage_batches.hpp"
#include "platform/rocksdb/durable_mark.hpp"
#include "runtime/storage/records.hpp"
#include "tests/support/hexadecimal.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <string>
#include <vector>

namespace quorate::storage {
namespace {

marker identity() {
  return {1, "node", storage_id{1, 2}, fingerprint{3, 4}, node_id{5}, 6};
}

raft::entry command() {
  auto out = entry_at(300, 7, "payload");
  out.log_time_ms = 1'000;
  return out;
}

raft::entry membership() {
  auto out = entry_at(301, 7, "delta");
  out.kind = raft::entry_kind::membership;
  raft::configuration config;
  config.version = config_version{9};
  config.voters = {{node_id{1}, storage_id{1, 2}}, {node_id{3}, storage_id{5, 8}}};
  config.outgoing = {{node_id{1}, storage_id{1, 2}}};
  config.learners = {{node_id{4}, storage_id{13, 21}}};
  config.lease_ms = 200;
  out.config = std::make_shared<raft::configuration>(config);
  return out;
}

snapshot_record image() {
  return {{log_index{299}, term{6}}, *membership().config, 12, 34'567, 0x0123456789ABCDEF};
}

/// Name and bytes of each kind of record, as this build writes them.
std::map<std::string, std::string> written() {
  std::map<std::string, std::string> out;
  const auto put = [&](const std::string& name, std::string_view key, const auto& content) {
    out[name] = base::hexadecimal(key) + ' '
                + base::hexadecimal(encode_with_checksum(key, content));
  };
  put("identity", identity_key, identity());
  put("state", hard_state_key, hard_state{term{7}, {node_id{3}, storage_id{5, 8}}, log_index{298}});
  put("floor", log_floor_key, storage::floor{config_version{9}, {log_index{200}, term{6}}});
  put("begin", log_start_key, std::uint64_t{250});
  put("image", snapshot_key, image());
  out["entries"] = base::hexadecimal(entry_key(log_index{300})) + ' '
                   + base::hexadecimal(encode_entry_run({command(), membership()}, 0).record);
  put("write", last_write_key,
      last_write_record{17, log_index{301}, combine_metadata_checksums({1, 2, 3, 4, 5})});
  out["mark"] = "- " + base::hexadecimal(encode(write_mark{17, log_index{301}}));
  return out;
}

std::map<std::string, std::string> golden(const std::string& format) {
  std::ifstream from{QUORATE_STORAGE_TESTS "/format_" + format + ".txt"};
  EXPECT_TRUE(from) << "there is no format " << format;
  std::map<std::string, std::string> out;
  std::string name;
  std::string rest;
  while (from >> name && std::getline(from >> std::ws, rest))
    out[name] = rest;
  return out;
}

/// The golden records of one format.
class records_of {
public:
  explicit records_of(const std::string& format) : golden_(golden(format)) {
    // nop
  }

  template <class T>
  T read(const std::string& name) const {
    auto x = verify_and_decode<T>(part(name, 0), part(name, 1));
    EXPECT_TRUE(x) << name << ": " << to_string(x.error());
    return *x;
  }
  std::vector<raft::entry> read_run(const std::string& name) const {
    auto x = decode_entry_run(part(name, 0), part(name, 1));
    EXPECT_TRUE(x) << name << ": " << to_string(x.error());
    return *x;
  }
  /// Its key or its bytes.
  std::string part(const std::string& name, int which) const {
    const auto& line = golden_.at(name);
    const auto space = line.find(' ');
    return base::from_hexadecimal(which == 0 ? line.substr(0, space) : line.substr(space + 1));
  }

private:
  std::map<std::string, std::string> golden_;
};

void mean_what_they_meant(const records_of& from) {
  EXPECT_EQ(from.read<marker>("identity").boots, identity().boots);
  EXPECT_EQ(from.read<marker>("identity").cluster, identity().cluster);
  EXPECT_EQ(from.read<hard_state>("state").voted_for,
            (raft::replica{node_id{3}, storage_id{5, 8}}));
  EXPECT_EQ(from.read<storage::floor>("floor").at.index, log_index{200});
  EXPECT_EQ(from.read<std::uint64_t>("begin"), 250U);
  EXPECT_EQ(from.read<snapshot_record>("image").config, image().config);
  EXPECT_EQ(from.read<snapshot_record>("image").file_number, 12U);
  EXPECT_EQ(from.read<last_write_record>("write").write_number, 17U);
  const auto mark = decode_mark(from.part("mark", 1));
  ASSERT_TRUE(mark);
  EXPECT_EQ(mark->number, 17U);
  EXPECT_EQ(mark->log_end, log_index{301});
}

void are_the_entries(const std::vector<raft::entry>& found) {
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].payload, command().payload);
  EXPECT_EQ(found[0].log_time_ms, 1'000U);
  ASSERT_NE(found[1].config, nullptr);
  EXPECT_EQ(*found[1].config, *membership().config);
}

// One record for each entry.
TEST(format_1, means_what_it_meant) {
  const records_of from{"1"};
  mean_what_they_meant(from);
  are_the_entries({from.read_run("command").front(), from.read_run("membership").front()});
}

TEST(format_2, is_written_as_it_was) {
  std::string now;
  for (const auto& [name, bytes] : written())
    now += name + ' ' + bytes + '\n';
  EXPECT_EQ(written(), golden("2"))
    << "If this is meant to be a new format, add a file for it. As it is "
       "written now:\n"
    << now;
}

TEST(format_2, means_what_it_meant) {
  const records_of from{"2"};
  mean_what_they_meant(from);
  are_the_entries(from.read_run("entries"));
}

} // namespace
} // namespace quorate::storage
