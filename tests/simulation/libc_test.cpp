// The replaced functions of the C library. Most checks also run outside a simulation, which shows
// that the simulated kernel agrees with Linux, and that linking the library changes nothing.
#include "tests/simulation/helpers.hpp"
#include "tests/simulation/sockets.hpp"

#include <openssl/rand.h>
#include <poll.h>
#include <semaphore.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/wait.h>

#include <condition_variable>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <future>
#include <map>
#include <random>
#include <set>
#include <shared_mutex>

namespace simulation_test {
namespace {

using std::chrono::steady_clock;
using std::chrono::system_clock;

void run_on_threads(int count, const std::function<void()>& work) {
  std::vector<std::future<void>> running(count);
  for (auto& each : running)
    each = std::async(std::launch::async, work);
}

TEST(libc, locks_and_one_time_initialization_exclude_other_threads) {
  expect_real_and_simulated([] {
    std::recursive_mutex mutex;
    std::shared_mutex shared;
    std::once_flag once;
    std::array<int, 3> counts{};
    const auto increment_slowly = [&](int index) {
      const int before = counts[index];
      sleep_for(1ms);
      counts[index] = before + 1;
    };
    run_on_threads(4, [&] {
      std::call_once(once, increment_slowly, 0);
      {
        const std::lock_guard outer{mutex};
        const std::lock_guard inner{mutex};
        increment_slowly(1);
      }
      const std::lock_guard guard{shared};
      increment_slowly(2);
    });
    EXPECT_EQ(counts, (std::array{1, 4, 4}));
  });
}

TEST(libc, static_objects_may_block_in_constructors_and_destructors) {
  expect_pass([](simulation& world) {
    struct slow {
      slow() {
        sleep_for(1s);
      }
      ~slow() {
        sleep_for(10s);
      }
    };
    run_on_threads(3, [] {
      static const slow shared;
      thread_local const slow local;
    });
    EXPECT_EQ(world.elapsed() / 1s, 12);
  });
}

TEST(libc, every_kind_of_timeout_passes_in_virtual_time) {
  expect_pass([](simulation& world) {
    std::mutex mutex;
    std::unique_lock lock{mutex};
    const auto never = [] { return false; };
    std::condition_variable{}.wait_for(lock, 1min, never);
    std::condition_variable{}.wait_until(lock, system_clock::now() + 1min, never);
    std::promise<void>{}.get_future().wait_for(1min);
    std::timed_mutex held;
    const std::lock_guard guard{held};
    run_on_threads(1, [&] { EXPECT_FALSE(held.try_lock_for(1min)); });
    ::poll(nullptr, 0, 60'000);
    timeval minute{60, 0};
    ::select(0, nullptr, nullptr, nullptr, &minute);
    EXPECT_EQ(minute.tv_sec, 0);
    ::sleep(60);
    sem_t semaphore;
    ::sem_init(&semaphore, 0, 0);
    const timespec deadline{::time(nullptr) + 60, 0};
    EXPECT_EQ(::sem_timedwait(&semaphore, &deadline), -1);
    EXPECT_EQ(world.elapsed() / 1s, 8 * 60);
  });
}

TEST(libc, a_loop_that_polls_a_clock_or_lock_lets_time_advance) {
  expect_pass([](simulation& world) {
    std::mutex mutex;
    std::atomic<bool> is_done{false};
    std::thread waiter{[&] {
      for (const auto end = steady_clock::now() + 50ms; steady_clock::now() < end;) {}
      is_done = true;
    }};
    while (!is_done)
      const std::lock_guard guard{mutex};
    waiter.join();
    EXPECT_GE(world.elapsed(), 50ms);
  });
}

TEST(libc, an_error_checking_mutex_and_a_timed_join_return_their_errors) {
  expect_real_and_simulated([] {
    pthread_mutex_t mutex = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
    EXPECT_EQ(::pthread_mutex_lock(&mutex), 0);
    EXPECT_EQ(::pthread_mutex_lock(&mutex), EDEADLK);
    std::thread waiter{[&] { EXPECT_EQ(::pthread_mutex_lock(&mutex), 0); }};
    const timespec soon{::time(nullptr), 0};
    EXPECT_EQ(::pthread_tryjoin_np(waiter.native_handle(), nullptr), EBUSY);
    EXPECT_EQ(::pthread_timedjoin_np(waiter.native_handle(), nullptr, &soon), ETIMEDOUT);
    ::pthread_mutex_unlock(&mutex);
    waiter.join();
  });
}

TEST(libc, a_notification_without_the_mutex_can_be_lost) {
  const auto notify_in_rounds = [](bool locks) {
    for (int round = 0; round < 100; ++round) {
      std::mutex mutex;
      std::condition_variable changed;
      std::atomic<bool> is_set{false};
      std::thread waiter{[&] {
        std::unique_lock lock{mutex};
        changed.wait(lock, [&] { return is_set.load(); });
      }};
      std::thread{[&] {
        const auto lock = locks ? std::unique_lock{mutex} : std::unique_lock<std::mutex>{};
        is_set = true;
        changed.notify_one();
      }}.join();
      waiter.join();
    }
  };
  expect_failure(failure_kind::hang, "Deadlock", [&](simulation&) { notify_in_rounds(false); },
                 {2});
  expect_pass([&](simulation&) { notify_in_rounds(true); }, 20);
}

TEST(libc, a_condition_variable_can_wake_spuriously) {
  expect_pass([](simulation& world) {
    std::mutex mutex;
    std::unique_lock lock{mutex};
    for (int i = 0; i < 500; ++i)
      std::condition_variable{}.wait_for(lock, 1s); // NOLINT(bugprone-spuriously-wake-up-functions)
    EXPECT_LT(world.elapsed(), 499s);
    EXPECT_GT(world.elapsed(), 400s);
  });
}

TEST(libc, a_read_can_end_anywhere_in_a_message) {
  for (const std::size_t size : {10, 30'000})
    expect_pass([size](simulation&) {
      const test_socket listener;
      const test_socket client;
      ASSERT_EQ(client.connect("127.0.0.1", listener.listen("127.0.0.1")), 0);
      const auto server = listener.accept();
      std::string message(size, 'x');
      std::set<std::size_t> tenths;
      for (int i = 0; i < 10'000 && tenths.size() < 9; ++i) {
        ASSERT_EQ(::write(client.fd, message.data(), size), static_cast<ssize_t>(size));
        const std::size_t count = ::read(server.fd, message.data(), size);
        ::recv(server.fd, message.data(), size - count, MSG_WAITALL);
        if (count >= size / 10 && count < size)
          tenths.insert(count * 10 / size);
      }
      EXPECT_EQ(tenths.size(), 9U);
    });
}

TEST(libc, c_streams_work_on_pipes) {
  expect_real_and_simulated([] {
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe(ends.data()), 0);
    auto* reader = ::fdopen(ends[0], "r");
    auto* writer = ::fdopen(ends[1], "w");
    EXPECT_EQ(std::fputc('x', writer), 'x');
    EXPECT_EQ(std::fclose(writer), 0);
    EXPECT_EQ(std::fgetc(reader), 'x');
    EXPECT_EQ(std::fgetc(reader), EOF);
    EXPECT_EQ(std::fclose(reader), 0);
  });
}

TEST(libc, tcp_delivers_a_large_stream_in_order_and_then_its_end) {
  expect_real_and_simulated([] {
    const test_socket listener;
    const auto port = listener.listen("127.0.0.1");
    std::string sent;
    while (sent.size() < 1'000'000)
      sent += std::to_string(sent.size());
    std::thread sender{[&] {
      const test_socket client;
      ASSERT_EQ(client.connect("127.0.0.1", port), 0);
      const std::array<iovec, 2> parts{{{sent.data(), 5}, {&sent[5], sent.size() - 5}}};
      EXPECT_EQ(::writev(client.fd, parts.data(), 2), static_cast<ssize_t>(sent.size()));
    }};
    const test_socket copy{::dup(listener.accept().fd)};
    std::string received(sent.size() + 1, ' ');
    EXPECT_EQ(::recv(copy.fd, received.data(), 1, MSG_PEEK), 1);
    received.resize(::recv(copy.fd, received.data(), received.size(), MSG_WAITALL));
    EXPECT_TRUE(received == sent);
    sender.join();
  });
}

TEST(libc, tcp_reports_refusals_timeouts_backpressure_and_resets) {
  expect_real_and_simulated([] {
    const test_socket listener;
    const auto port = listener.bind("127.0.0.1");
    EXPECT_EQ(test_socket{}.connect("127.0.0.1", port), ECONNREFUSED);
    EXPECT_EQ(test_socket{}.bind("127.0.0.1", port), 0);
    ::listen(listener.fd, 1);
    const test_socket client;
    ASSERT_EQ(client.connect("127.0.0.1", port), 0);
    {
      const auto server = listener.accept();
      const timeval timeout{0, 1'000};
      ::setsockopt(server.fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
      EXPECT_EQ(server.read_byte(), -EAGAIN);
      const std::string block(65'536, 'x');
      while (::send(client.fd, block.data(), block.size(), MSG_DONTWAIT) > 0) {}
      EXPECT_EQ(errno, EAGAIN);
      pollfd readable{server.fd, POLLIN, 0};
      EXPECT_EQ(::poll(&readable, 1, -1), 1);
    }
    EXPECT_EQ(client.read_byte(), -ECONNRESET);
  });
}

TEST(libc, epoll_has_level_edge_and_one_shot_modes) {
  expect_real_and_simulated([] {
    const std::map<std::uint32_t, std::string> expected{
      {0, "0111"}, {EPOLLET, "0101"}, {EPOLLONESHOT, "0100"}};
    for (const auto& [mode, pattern] : expected) {
      const test_socket epoll{::epoll_create1(0)};
      const test_socket counter{::eventfd(0, 0)};
      epoll_event event{EPOLLIN | mode, {}};
      ASSERT_EQ(::epoll_ctl(epoll.fd, EPOLL_CTL_ADD, counter.fd, &event), 0);
      std::string seen;
      for (const bool writes : {false, true, false, true}) {
        if (writes)
          ::eventfd_write(counter.fd, 1);
        seen += std::to_string(::epoll_wait(epoll.fd, &event, 1, 0));
      }
      EXPECT_EQ(seen, pattern);
    }
  });
}

TEST(libc, select_reports_a_periodic_timer_and_the_end_of_a_pipe) {
  expect_real_and_simulated([] {
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe(ends.data()), 0);
    const test_socket reader{ends[0]};
    const test_socket timer{::timerfd_create(CLOCK_MONOTONIC, 0)};
    const itimerspec every_millisecond{{0, 1'000'000}, {0, 1'000'000}};
    ::timerfd_settime(timer.fd, 0, &every_millisecond, nullptr);
    const auto count_readable = [&] {
      fd_set readable{};
      FD_SET(reader.fd, &readable);
      FD_SET(timer.fd, &readable);
      return ::select(FD_SETSIZE, &readable, nullptr, nullptr, nullptr);
    };
    std::uint64_t expirations = 0;
    EXPECT_EQ(::read(timer.fd, &expirations, sizeof expirations), 8);
    EXPECT_EQ(count_readable(), 1);
    ::close(ends[1]);
    EXPECT_EQ(count_readable(), 2);
    EXPECT_EQ(reader.read_byte(), 0);
  });
}

TEST(libc, each_source_of_randomness_follows_the_seed) {
  using bytes = std::array<char, 8>;
  const auto store = [](bytes& x, std::uint64_t value) { std::memcpy(x.data(), &value, x.size()); };
  const std::map<std::string, std::function<void(bytes&)>> sources {
    {"random_device", [&](bytes& x) { store(x, std::random_device{}()); }},
      {"rand", [&](bytes& x) { store(x, std::rand()); }},
      {"getentropy", [](bytes& x) { ASSERT_EQ(::getentropy(x.data(), x.size()), 0); }},
      {"syscall", [](bytes& x) { ::syscall(SYS_getrandom, x.data(), x.size(), 0); }},
#if __GLIBC_PREREQ(2, 36)
      {"arc4random", [](bytes& x) { ::arc4random_buf(x.data(), x.size()); }},
#endif
      {"ifstream", [](bytes& x) { std::ifstream{"/dev/urandom"}.read(x.data(), x.size()); }},
      {"fread",
       [](bytes& x) { ASSERT_EQ(std::fread(x.data(), 8, 1, std::fopen("/dev/random", "r")), 1U); }},
    {
      "OpenSSL", [](bytes& x) { ::RAND_bytes(reinterpret_cast<unsigned char*>(x.data()), 8); }
    }
  };
  for (const auto& source : sources) {
    const auto drawn = [&source](std::uint64_t seed) {
      bytes value{};
      source.second(value); // The state outside the simulation must not matter.
      const auto report = [&](simulation&) {
        source.second(value);
        FAIL() << ::testing::PrintToString(value);
      };
      return simulate({1, seed}, report).failure.value().reason;
    };
    EXPECT_EQ(drawn(1), drawn(1)) << source.first;
    EXPECT_NE(drawn(1), drawn(2)) << source.first;
  }
}

TEST(libc, clusters_randomness_and_fork_are_real_outside_a_simulation) {
  std::random_device device;
  EXPECT_GT((std::set{device(), device(), device(), device()}.size()), 1U);
  const auto child = ::fork();
  if (child == 0) { // The cluster's static objects would change the schedules of later tests.
    auto cluster = local_cluster::start().value();
    EXPECT_TRUE(cluster.client().put("key", "value"));
    expect_failure(failure_kind::usage, "running outside the simulation", [](simulation&) {});
    ::_exit(HasFailure() ? 1 : 7);
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(WEXITSTATUS(status), 7);
}

} // namespace
} // namespace simulation_test
