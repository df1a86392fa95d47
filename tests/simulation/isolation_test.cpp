// The state that a process shares neither with other processes nor with its predecessor.
#include "tests/simulation/helpers.hpp"
#include "tests/simulation/sockets.hpp"

#include <fcntl.h>
#include <getopt.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <mutex>
#include <set>

namespace simulation_test {
namespace {

/// A file without a name in any directory, so that no other test or seed can use it.
class private_file {
public:
  int open() const {
    return ::open(("/proc/self/fd/" + std::to_string(memory_.fd)).c_str(), O_RDWR);
  }

private:
  test_socket memory_{::memfd_create("lock", 0)};
};

int lock_range(int descriptor, int command) {
  struct flock range {};
  range.l_type = F_WRLCK;
  return ::fcntl(descriptor, command, &range);
}

TEST(isolation, each_kind_of_file_lock_excludes_other_processes_until_its_holder_crashes) {
  const std::vector<int (*)(int)> kinds{[](int x) { return ::flock(x, LOCK_EX); },
                                        [](int x) { return ::lockf(x, F_LOCK, 0); },
                                        [](int x) { return lock_range(x, F_SETLKW); },
                                        [](int x) { return lock_range(x, F_OFD_SETLKW); }};
  for (auto* lock : kinds)
    expect_pass([lock](simulation& world) {
      const private_file shared;
      std::string holders;
      for (const auto* name : {"a", "b"}) {
        world.start(name, [&, name](const node_options&) {
          ASSERT_EQ(lock(shared.open()), 0);
          holders += name;
          ::pause();
        });
        sleep_for(1s);
      }
      EXPECT_EQ(holders, "a");
      world.crash("a", 1s);
      sleep_for(2s);
      EXPECT_EQ(holders, "ab");
      world.crash("b", 1s);
      sleep_for(2s);
      EXPECT_EQ(holders, "aba");
    });
}

TEST(isolation, a_posix_lock_belongs_to_its_process_until_any_descriptor_is_closed) {
  expect_pass([](simulation& world) {
    const private_file shared;
    const int first = shared.open();
    const int second = shared.open();
    EXPECT_EQ(lock_range(first, F_SETLK), 0);
    EXPECT_EQ(lock_range(second, F_SETLK), 0);
    int outcome = 0;
    in_process([&] { outcome = ::lockf(shared.open(), F_TEST, 0); })(world);
    EXPECT_EQ(outcome, -1);
    ::close(second);
    sleep_for(2s);
    EXPECT_EQ(outcome, 0);
  });
}

/// SQLite's static table of locked files has the device and the inode as its key.
TEST(isolation, each_run_has_its_own_process_id_and_file_identities) {
  expect_pass([](simulation& world) {
    std::set<pid_t> ids;
    std::set<dev_t> devices;
    in_process([&] {
      struct stat by_name {};
      struct stat by_descriptor {};
      ::stat("/", &by_name);
      ::fstat(test_socket{::open("/", O_RDONLY)}.fd, &by_descriptor);
      EXPECT_EQ(by_name.st_dev, by_descriptor.st_dev);
      devices.insert(by_name.st_dev);
      ids.insert(::getpid());
      sleep_for(1s);
    })(world);
    EXPECT_EQ(ids.size(), 3U);
    EXPECT_EQ(devices.size(), 3U);
  });
}

TEST(isolation, processes_parse_their_arguments_concurrently_and_after_a_restart) {
  expect_pass(
    [](simulation& world) {
      std::multiset<std::string> parsed;
      const auto parse = [&](int argc, char** argv) {
        const std::array<option, 6> known{{{"name", 1, nullptr, 'n'},
                                           {"initial-nodes", 1, nullptr, 'x'},
                                           {"listen", 1, nullptr, 'x'},
                                           {"data-dir", 1, nullptr, 'x'},
                                           {"insecure", 0, nullptr, 'x'}}};
        std::string name;
        for (int found = 0; found != -1;
             found = ::getopt_long(argc, argv, "", known.data(), nullptr)) {
          sleep_for(1ms * world.random(5));
          if (found == 'n')
            name = ::optarg;
        }
        parsed.insert(name + ' ' + argv[::optind]);
        return ::pause();
      };
      for (const auto* name : {"a", "b"})
        world.start(name, parse, {"operand"});
      sleep_for(1s);
      world.crash("a", 1s);
      sleep_for(2s);
      EXPECT_THAT(parsed, ::testing::ElementsAre("a operand", "a operand", "b operand"));
    },
    10);
}

TEST(isolation, the_next_process_repeats_an_initializer_that_a_crash_interrupted) {
  expect_pass([](simulation& world) {
    int ready = 0;
    for (const auto* name : {"a", "b"}) {
      world.start(name, [&](const node_options&) {
        static std::once_flag once;
        static const int one = [] {
          sleep_for(5s);
          return 1;
        }();
        std::call_once(once, [] { sleep_for(5s); });
        ready += one;
        ::pause();
      });
      sleep_for(1s);
    }
    world.crash("a", 10s);
    sleep_for(7s);
    world.crash("b", 10s);
    world.eventually([&] { return ready == 2; }, "A restarted process hangs.");
  });
}

} // namespace
} // namespace simulation_test
