// Signals reach the process that they are meant for, as on Linux.
#include "tests/simulation/helpers.hpp"
#include "tests/simulation/sockets.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/time.h>

#include <csignal>

namespace simulation_test {
namespace {

/// Per thread, because the processes share static variables.
thread_local volatile std::sig_atomic_t last_signal = 0;

void handle(int number, int flags = 0) {
  struct sigaction action {};
  action.sa_handler = [](int received) { last_signal = received; };
  action.sa_flags = flags;
  last_signal = 0;
  ASSERT_EQ(::sigaction(number, &action, nullptr), 0);
}

sigset_t block(int number, int operation = SIG_BLOCK) {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, number);
  ::pthread_sigmask(operation, &signals, nullptr);
  return signals;
}

void wait_in_handler() {
  handle(SIGTERM);
  ::pause();
  EXPECT_EQ(last_signal, SIGTERM);
}

void wait_in_asio() {
  boost::asio::io_context context;
  boost::asio::signal_set signals{context, SIGINT, SIGTERM};
  signals.async_wait([](const auto&, int number) { EXPECT_EQ(number, SIGTERM); });
  context.run();
}

void poll_for_signal() {
  const auto signals = block(SIGTERM);
  for (const timespec no_wait{}; ::sigtimedwait(&signals, nullptr, &no_wait) != SIGTERM;)
    sleep_for(100ms);
}

void wait_in_signalfd() {
  const auto signals = block(SIGTERM);
  const test_socket reader{::signalfd(-1, &signals, 0)};
  pollfd readable{reader.fd, POLLIN, 0};
  ASSERT_EQ(::poll(&readable, 1, -1), 1);
  signalfd_siginfo details{};
  EXPECT_EQ(::read(reader.fd, &details, sizeof details), 128);
  EXPECT_EQ(details.ssi_signo, static_cast<unsigned>(SIGTERM));
}

void wait_in_ppoll() {
  handle(SIGTERM);
  block(SIGTERM);
  const sigset_t none{};
  EXPECT_EQ(::ppoll(nullptr, 0, nullptr, &none), -1);
  EXPECT_EQ(last_signal, SIGTERM);
}

TEST(signals, sigterm_stops_only_its_process_in_each_style_and_after_a_crash) {
  for (auto* wait :
       {wait_in_handler, wait_in_asio, poll_for_signal, wait_in_signalfd, wait_in_ppoll})
    expect_pass([wait](simulation& world) {
      std::string stopped;
      for (const auto& name : three_names)
        world.start(name, [&](int, char**) {
          wait();
          stopped += name;
          return 7;
        });
      sleep_for(1s);
      world.crash("n1", 1s);
      sleep_for(2s);
      for (const auto* name : {"n2", "n1", "n3"}) {
        EXPECT_EQ(world.stop(name), 7);
        sleep_for(1s);
      }
      EXPECT_EQ(stopped, "n2n1n3");
    });
}

TEST(signals, a_restarted_process_has_the_default_actions) {
  expect_pass([](simulation& world) {
    int starts = 0;
    in_process([&] {
      if (++starts == 1)
        handle(SIGTERM);
      ::pause();
    })(world);
    world.restart("app", 1s);
    sleep_for(2s);
    EXPECT_EQ(world.stop("app"), 143);
  });
}

TEST(signals, a_blocked_signal_stays_pending) {
  expect_real_and_simulated([] {
    handle(SIGUSR1);
    block(SIGUSR1);
    ASSERT_EQ(std::raise(SIGUSR1), 0);
    sigset_t pending;
    ::sigpending(&pending);
    EXPECT_EQ(::sigismember(&pending, SIGUSR1), 1);
    EXPECT_EQ(last_signal, 0);
    block(SIGUSR1, SIG_UNBLOCK);
    EXPECT_EQ(last_signal, SIGUSR1);
  });
}

TEST(signals, a_handler_interrupts_a_read_unless_it_restarts_calls) {
  for (const int flags : {0, SA_RESTART})
    expect_real_and_simulated([flags] {
      std::array<int, 2> ends{};
      ASSERT_EQ(::pipe(ends.data()), 0);
      const test_socket reader{ends[0]};
      const test_socket writer{ends[1]};
      handle(SIGUSR1, flags);
      std::atomic<bool> has_returned{false};
      std::thread sender{[&, target = ::pthread_self()] {
        for (int sent = 0; !has_returned && (flags == 0 || sent < 10); ++sent, sleep_for(1ms))
          ::pthread_kill(target, SIGUSR1);
        EXPECT_EQ(::write(writer.fd, "x", 1), 1);
      }};
      EXPECT_EQ(reader.read_byte(), flags == 0 ? -EINTR : 'x');
      has_returned = true;
      sender.join();
    });
}

TEST(signals, alarms_ring_in_virtual_time_and_die_with_their_process) {
  expect_pass([](simulation& world) {
    handle(SIGALRM);
    ::alarm(30);
    EXPECT_EQ(::sleep(100), 70U);
    const itimerval every_minute{{60, 0}, {60, 0}};
    ::setitimer(ITIMER_REAL, &every_minute, nullptr);
    ::pause();
    ::pause();
    EXPECT_EQ(::alarm(0), 60U);
    EXPECT_EQ(world.elapsed() / 1s, 150);
    in_process([] {
      ::alarm(7);
      ::pause();
    })(world);
    world.crash("app", 1s);
    sleep_for(5s);
  });
  expect_failure(failure_kind::crash, "app crashed: Alarm clock", in_process([] {
                   ::alarm(1);
                   ::pause();
                 }));
}

/// Writes to a peer that has closed the connection, and returns the `errno`.
int write_to_closed_peer(int flags) {
  const test_socket listener;
  const auto port = listener.listen("127.0.0.1");
  const test_socket client;
  client.connect("127.0.0.1", port);
  listener.accept();
  EXPECT_EQ(client.read_byte(), 0);
  while (::send(client.fd, "x", 1, flags) == 1)
    sleep_for(1ms);
  return errno;
}

TEST(signals, a_write_to_a_closed_peer_raises_sigpipe) {
  expect_real_and_simulated([] {
    handle(SIGPIPE);
    EXPECT_EQ(write_to_closed_peer(MSG_NOSIGNAL), EPIPE);
    EXPECT_EQ(last_signal, 0);
    EXPECT_EQ(write_to_closed_peer(0), EPIPE);
    EXPECT_EQ(last_signal, SIGPIPE);
    EXPECT_NE(std::signal(SIGPIPE, SIG_DFL), SIG_ERR);
  });
  expect_failure(failure_kind::crash, "app crashed: Broken pipe",
                 in_process([] { write_to_closed_peer(0); }));
}

TEST(signals, an_action_from_a_one_time_initializer_holds_in_every_process) {
  expect_pass(in_process([] {
    [[maybe_unused]] static const auto previous = std::signal(SIGPIPE, SIG_IGN);
    EXPECT_EQ(write_to_closed_peer(0), EPIPE);
  }));
}

} // namespace
} // namespace simulation_test
