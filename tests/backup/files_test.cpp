// Backs up a cluster under load, destroys it, and restores it from the file.
#include "quorate/durable/inspection.hpp"
#include "quorate/internal/recover.hpp"
#include "quorate/quorate.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/queues/keys.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr std::chrono::seconds wait_timeout{30};

class a_backed_up_cluster : public testing::Test {
public:
  local_cluster_options make_cluster_options(std::uint32_t nodes) const {
    local_cluster_options out;
    out.cluster_name = "orders";
    out.nodes = nodes;
    out.data_dir = temp_dir / "data";
    out.disk_reserve_bytes = 0;
    out.deadline = wait_timeout;
    return out;
  }
  static local_cluster start_cluster(const local_cluster_options& with) {
    auto cluster = local_cluster::start(with);
    EXPECT_TRUE(cluster) << to_string(cluster.error());
    return std::move(*cluster);
  }
  static std::vector<key_value> read_all_keys(local_cluster& in) {
    const auto found = in.client().range(prefix("key "));
    EXPECT_TRUE(found) << to_string(found.error());
    return found ? found->entries : std::vector<key_value>{};
  }

  static std::string read_bytes(const std::string& file) {
    std::ifstream in{file, std::ios::binary};
    return {std::istreambuf_iterator<char>{in}, {}};
  }

  const temporary_directory temp_dir;
  const std::string backup_path = temp_dir / "orders.backup";
};

void expect_same_key_values(const std::vector<key_value>& a, const std::vector<key_value>& b) {
  ASSERT_EQ(a.size(), b.size());
  for (std::size_t i = 0; i < a.size(); ++i) {
    EXPECT_EQ(a[i].key, b[i].key);
    EXPECT_EQ(a[i].value, b[i].value);
    EXPECT_EQ(a[i].created, b[i].created);
    EXPECT_EQ(a[i].modified, b[i].modified);
    EXPECT_EQ(a[i].version, b[i].version);
  }
}

TEST_F(a_backed_up_cluster, is_restored_after_losing_all_disks) {
  std::vector<key_value> before;
  backup::contents saved;
  {
    auto cluster = start_cluster(make_cluster_options(3));
    ASSERT_TRUE(cluster.wait_for_members(3, wait_timeout));
    auto client = cluster.client();
    for (int i = 0; i < 300; ++i)
      ASSERT_TRUE(client.put("key " + std::to_string(i % 200), std::to_string(i)));
    // Write enough data for the backup file to have several parts.
    for (int i = 0; i < 5; ++i)
      ASSERT_TRUE(client.put("large " + std::to_string(i), std::string(std::size_t{1} << 20, 'x')));
    before = read_all_keys(cluster);
    std::atomic<bool> done{false};
    std::thread load{[&] { // Writes continue during the backup.
      auto writer = cluster.client();
      for (int i = 0; !done; ++i)
        EXPECT_TRUE(writer.put("late " + std::to_string(i), "x"));
    }};
    const auto kept = backup::save(client, backup_path);
    done = true;
    load.join();
    ASSERT_TRUE(kept) << to_string(kept.error());
    saved = *kept;
  }
  EXPECT_EQ(fs::status(backup_path).permissions(), fs::perms::owner_read | fs::perms::owner_write);
  EXPECT_FALSE(fs::exists(backup_path + ".partial"));
  const auto whole = backup::verify(backup_path);
  ASSERT_TRUE(whole) << to_string(whole.error());
  EXPECT_EQ(whole->store, saved.store);
  EXPECT_GE(whole->keys, 205U);
  fs::remove_all(temp_dir / "data");
  fs::create_directory(temp_dir / "data");

  const auto made = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "", false});
  ASSERT_TRUE(made) << to_string(made.error());
  EXPECT_TRUE(made->changed);
  EXPECT_NE(made->cluster, saved.cluster);
  const auto again = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "", false});
  ASSERT_TRUE(again) << to_string(again.error());
  EXPECT_FALSE(again->changed);
  EXPECT_FALSE(again->has_begun);
  EXPECT_EQ(again->cluster, made->cluster);
  const auto elsewhere = backup::restore(backup_path, temp_dir / "data/n1",
                                         {"n2", "n2", "", false});
  ASSERT_FALSE(elsewhere) << "n2 wouldn't start there";
  EXPECT_EQ(elsewhere.error().code, errc::storage_not_empty);
  EXPECT_THAT(elsewhere.error().message, HasSubstr("restored for node n1"));

  auto cluster = start_cluster(make_cluster_options(3)); // Two nodes start with empty disks.
  const auto grown = cluster.wait_for_members(3, wait_timeout);
  ASSERT_TRUE(grown) << to_string(grown.error());
  EXPECT_EQ(grown->cluster, made->cluster);
  EXPECT_EQ(grown->cluster_name, "orders");
  expect_same_key_values(read_all_keys(cluster), before);
  auto client = cluster.client();
  watch_options from_then;
  from_then.from = revision{saved.store.value + 1}; // Resume right after the backup.
  auto old = client.watch(prefix("key "), from_then);
  const auto next = old ? old->next() : old.error();
  ASSERT_FALSE(next) << "It could miss something.";
  EXPECT_EQ(next.error().code, errc::compacted);
  watch_options from_now;
  from_now.from = next.error().at;
  auto watch = client.watch(prefix("key "), from_now);
  ASSERT_TRUE(watch) << to_string(watch.error());
  const auto put = client.put("key 1", "again");
  ASSERT_TRUE(put) << to_string(put.error());
  EXPECT_GT(*put, made->store);
}

TEST_F(a_backed_up_cluster, is_not_restored_over_another_nodes_data) {
  const auto with = make_cluster_options(1);
  {
    auto cluster = start_cluster(with);
    ASSERT_TRUE(cluster.client().put("key 1", "v"));
    ASSERT_TRUE(backup::save(cluster.client(), backup_path));
    const auto in_use = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "", false});
    ASSERT_FALSE(in_use);
    EXPECT_EQ(in_use.error().code, errc::storage_locked) << to_string(in_use.error());
  }
  const auto taken = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "", false});
  ASSERT_FALSE(taken);
  EXPECT_EQ(taken.error().code, errc::storage_not_empty) << to_string(taken.error());
  auto cluster = start_cluster(with);
  EXPECT_EQ(read_all_keys(cluster).size(), 1U);
}

/// Models a freshly installed service that is waiting to join a cluster.
TEST_F(a_backed_up_cluster, can_be_restored_over_an_unprovisioned_node) {
  {
    auto cluster = start_cluster(make_cluster_options(1));
    ASSERT_TRUE(cluster.client().put("key 1", "v"));
    ASSERT_TRUE(backup::save(cluster.client(), backup_path));
  }
  fs::remove_all(temp_dir / "data");
  {
    auto waits = make_cluster_options(1);
    waits.bootstrap = false;
    auto cluster = start_cluster(waits);
    ASSERT_TRUE(cluster.status("n1"));
    // Let the node write its identity to disk.
    std::this_thread::sleep_for(std::chrono::milliseconds{300});
  }
  const auto made = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "", true});
  ASSERT_TRUE(made) << to_string(made.error());
  auto cluster = start_cluster(make_cluster_options(1));
  EXPECT_EQ(read_all_keys(cluster).size(), 1U);
  EXPECT_EQ(cluster.status("n1")->cluster, made->cluster);
}

TEST_F(a_backed_up_cluster, reports_the_offset_of_corruption_in_its_backup) {
  {
    auto cluster = start_cluster(make_cluster_options(1));
    ASSERT_TRUE(cluster.client().put("key 1", std::string(10'000, 'v')));
    ASSERT_TRUE(backup::save(cluster.client(), backup_path));
  }
  auto bytes = read_bytes(backup_path);
  const auto size = bytes.size();
  bytes[size / 2] = static_cast<char>(bytes[size / 2] ^ 1);
  std::ofstream{backup_path, std::ios::binary} << bytes;
  EXPECT_TRUE(backup::describe(backup_path)) << "its head is whole";
  for (const auto& refused :
       {backup::verify(backup_path).error(),
        backup::restore(backup_path, temp_dir / "new", {"n1", "n1", "", false}).error()}) {
    EXPECT_EQ(refused.code, errc::malformed);
    EXPECT_THAT(refused.message, HasSubstr(backup_path + ": Byte "));
  }
  EXPECT_FALSE(fs::exists(temp_dir / "new"));
  fs::resize_file(backup_path, size / 2);
  EXPECT_THAT(backup::verify(backup_path).error().message,
              HasSubstr("ends at byte " + std::to_string(size / 2)));
  EXPECT_EQ(backup::verify(temp_dir / "none").error().code, errc::storage_unreadable);
}

TEST_F(a_backed_up_cluster, aborts_the_backup_after_its_timeout) {
  auto with = make_cluster_options(1);
  with.deadline = std::chrono::hours{1};
  auto cluster = start_cluster(with);
  ASSERT_TRUE(cluster.kill("n1"));
  backup::save_options settings;
  settings.at_most = std::chrono::milliseconds{300};
  const auto begin = std::chrono::steady_clock::now();
  const auto done = backup::save(cluster.client(), backup_path, settings);
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().code, errc::deadline_exceeded);
  EXPECT_LT(std::chrono::steady_clock::now() - begin, std::chrono::minutes{1});
}

TEST_F(a_backed_up_cluster, keeps_the_old_backup_until_the_new_backup_is_complete) {
  auto cluster = start_cluster(make_cluster_options(1));
  ASSERT_TRUE(cluster.client().put("key 1", "v"));
  ASSERT_TRUE(backup::save(cluster.client(), backup_path));
  const auto older = read_bytes(backup_path);
  ASSERT_TRUE(cluster.kill("n1"));
  backup::save_options briefly;
  briefly.at_most = std::chrono::milliseconds{300};
  ASSERT_FALSE(backup::save(cluster.client(), backup_path, briefly));
  EXPECT_EQ(read_bytes(backup_path), older);
  EXPECT_FALSE(fs::exists(backup_path + ".partial"));
  ASSERT_TRUE(cluster.restart("n1"));
  ASSERT_TRUE(cluster.wait_for_members(1, wait_timeout));
  const auto nowhere = backup::save(cluster.client(), temp_dir / "missing/file");
  ASSERT_FALSE(nowhere);
  EXPECT_EQ(nowhere.error().code, errc::storage_unreadable) << to_string(nowhere.error());
  const auto saved = backup::save(cluster.client(), backup_path);
  ASSERT_TRUE(saved) << to_string(saved.error());
  EXPECT_TRUE(backup::verify(backup_path));
}

TEST_F(a_backed_up_cluster, replaces_only_its_own_backups) {
  for (const auto format : {backup::file_format::quorate, backup::file_format::etcd}) {
    backup::save_options options;
    options.format = format;
    const auto save_twice = [&] { // From a new cluster.
      fs::remove_all(temp_dir / "data");
      auto cluster = start_cluster(make_cluster_options(1));
      EXPECT_TRUE(cluster.client().put("key 1", "v"));
      const auto first = backup::save(cluster.client(), backup_path, options);
      return first ? backup::save(cluster.client(), backup_path, options) : first;
    };
    const auto expect_refusal = [&] {
      const auto before = read_bytes(backup_path);
      const auto refused = save_twice();
      ASSERT_FALSE(refused);
      EXPECT_EQ(refused.error().code, errc::storage_not_empty) << to_string(refused.error());
      EXPECT_EQ(recover::export_backup(temp_dir / "data/n1", backup_path, {}).error().code,
                errc::storage_not_empty);
      EXPECT_EQ(read_bytes(backup_path), before);
    };
    std::ofstream{backup_path} << "a user's notes";
    expect_refusal();
    fs::resize_file(backup_path, 0);
    ASSERT_TRUE(save_twice());
    expect_refusal();
  }
}

TEST_F(a_backed_up_cluster, saves_erased_values_only_on_request) {
  const std::string secret = "an erased secret";
  {
    auto cluster = start_cluster(make_cluster_options(1));
    auto store = cluster.client();
    ASSERT_TRUE(store.put("key 1", secret));
    ASSERT_TRUE(store.put("key 1", "a current value"));
    ASSERT_TRUE(store.put("key 2", secret));
    ASSERT_TRUE(store.erase(erase_request{only("key 2")}));
    for (const auto format : {backup::file_format::quorate, backup::file_format::etcd})
      for (const bool with_history : {false, true}) {
        backup::save_options options;
        options.format = format;
        options.with_history = with_history;
        const auto saved = backup::save(store, backup_path, options);
        ASSERT_TRUE(saved) << to_string(saved.error());
        const auto bytes = read_bytes(backup_path);
        EXPECT_EQ(bytes.find(secret) != std::string::npos, with_history);
        EXPECT_NE(bytes.find("a current value"), std::string::npos);
        EXPECT_EQ(backup::verify(backup_path).value().store, saved->store);
      }
  }
  ASSERT_TRUE(recover::export_backup(temp_dir / "data/n1", temp_dir / "export", {}));
  EXPECT_EQ(read_bytes(temp_dir / "export").find(secret), std::string::npos);
}

TEST_F(a_backed_up_cluster, is_restored_paused_and_resumes_only_what_the_restore_has_paused) {
  using testing::ElementsAre;
  for (const auto format : {backup::file_format::quorate, backup::file_format::etcd}) {
    fs::remove_all(temp_dir / "data");
    fs::remove(backup_path);
    {
      auto cluster = start_cluster(make_cluster_options(1));
      auto store = cluster.client();
      txn jobs;
      ASSERT_TRUE(enqueue(jobs, "mails", "welcome", ""));
      ASSERT_TRUE(store.run(std::move(jobs)));
      ASSERT_TRUE(queue(store, "held").pause());
      for (const auto* set : {"orders", "stock"})
        ASSERT_TRUE(store.put(durable::set_keys{set}.key(durable::folder::inbox, "ada", "1"), "x"));
      ASSERT_TRUE(pause_durable_set(store, "stock"));
      backup::save_options options;
      options.format = format;
      ASSERT_TRUE(backup::save(store, backup_path, options));
    }
    fs::remove_all(temp_dir / "data/n1");
    const auto made = backup::restore(backup_path, temp_dir / "data/n1", {"n1", "n1", "orders"});
    ASSERT_TRUE(made) << to_string(made.error());
    EXPECT_THAT(made->paused_queues, ElementsAre("held", "mails"));
    EXPECT_THAT(made->paused_sets, ElementsAre("orders"));
    auto cluster = start_cluster(make_cluster_options(1));
    auto store = cluster.client();
    const auto pause_of = [&](const char* name) {
      const auto found = store.range(only(queues::queue_keys{name}.paused_key())).value().entries;
      return found.empty() ? std::string{"none"} : found.front().value;
    };
    EXPECT_EQ(pause_of("mails"), queues::pause_with_schedules);
    EXPECT_EQ(read_application_facts(store, wait_timeout).paused_by_restore, 3U);

    const auto resumed = backup::resume(store).value();
    EXPECT_THAT(resumed.sets, ElementsAre("orders"));
    EXPECT_THAT(resumed.queues, ElementsAre("mails"));
    EXPECT_THAT(resumed.paused_queues, ElementsAre("held"));
    EXPECT_EQ(pause_of("mails"), "none");
    EXPECT_EQ(pause_of("held"), "");
    EXPECT_FALSE(resume_durable_set(store, "orders").value());
    EXPECT_TRUE(resume_durable_set(store, "stock").value());
    EXPECT_TRUE(backup::resume(store).value().queues.empty());
    EXPECT_TRUE(store.range(prefix("_quorate/1/restored/")).value().entries.empty());
  }
}

} // namespace
} // namespace quorate
