// A service of equal processes that reads feeds. Each embeds a node of quorate, fetches the feeds
// of the shards that it holds, and answers HTTP for all feeds: it asks whoever has them.
//
//   feeds --name n1 --initial-nodes n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403
//
// and every option of a node (docs/options.md); `--http HOST:PORT` is its own.
//
//   PUT /feeds/NAME   the body is an address, http://HOST:PORT/PATH, which is fetched from now on
//   GET /feeds/NAME   what was fetched last, by whichever process
//   GET /state        who fetches which shard
//
// run.sh starts three of them, kills one, and shows that its feeds go on.
#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/node_options_description.hpp>
#include <quorate/quorate.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <iostream>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace {

namespace po = boost::program_options;
using namespace std::chrono_literals;

constexpr std::uint32_t shard_count = 16;

// -- the work -------------------------------------------------------------------------------------

/// An address is `http://HOST:PORT/PATH`.
std::string fetch(const std::string& address) {
  const auto path = address.find('/', std::string{"http://"}.size());
  httplib::Client host{address.substr(0, path)};
  host.set_connection_timeout(1s);
  host.set_read_timeout(1s);
  const auto answer = host.Get(path != std::string::npos ? address.substr(path).c_str() : "/");
  return answer ? answer->body : "can't be reached";
}

/// What the feeds of this process have said last. That is in its memory; the store gets what is
/// new, for whoever has the feed next.
class newsroom {
public:
  explicit newsroom(quorate::client store) : store_(std::move(store)) {
    // nop
  }

  quorate::result<std::string> latest(const quorate::shard& of, const std::string& name) {
    {
      const std::lock_guard guard{mutex_};
      if (const auto found = all_.find(name); found != all_.end() && found->second.of == of.token)
        return found->second.text;
    }
    const auto kept = store_.get("news/" + name);
    if (!kept)
      return kept.error();
    return *kept ? (*kept)->value : "";
  }

  /// Another process may have the shard by now, if this one stood still: then nothing is written.
  void publish(const quorate::shard& of, const std::string& name, const std::string& text) {
    const auto before = latest(of, name);
    if (!before)
      return;
    if (*before != text) {
      quorate::txn write;
      write.when = {of.still_held};
      write.then = {quorate::put_request{"news/" + name, text}};
      if (const auto done = store_.run(write); !done || !done->succeeded)
        return;
    }
    const std::lock_guard guard{mutex_};
    all_[name] = {of.token, text};
  }

private:
  struct news {
    quorate::fencing_token of; ///< Those of an earlier time with the shard are old.
    std::string text;
  };

  quorate::client store_;
  std::mutex mutex_;
  std::map<std::string, news> all_;
};

void fetch_again_and_again(newsroom& to, const quorate::shards& all,
                           const quorate::watched_map& feeds, const std::atomic<bool>& ends) {
  for (; !ends; std::this_thread::sleep_for(1s))
    for (const auto& one : all.mine())
      for (const auto& [key, feed] : feeds.all())
        if (const auto name = key.substr(std::string{"feed/"}.size()); all.of(name) == one.number)
          to.publish(one, name, fetch(feed.value));
}

// -- HTTP -----------------------------------------------------------------------------------------

void answer(httplib::Response& to, const quorate::error& why) {
  to.status = why.code == quorate::errc::invalid_argument ? 400 : 503;
  to.set_content(to_string(why) + '\n', "text/plain");
}

void add_routes(httplib::Server& to, quorate::client store, const quorate::shards& all) {
  to.Put("/feeds/([^/]+)", [store](const httplib::Request& from, httplib::Response& out) mutable {
    const auto put = store.put("feed/" + from.matches[1].str(), from.body);
    if (!put)
      answer(out, put.error());
  });
  to.Get("/feeds/([^/]+)", [&all](const httplib::Request& from, httplib::Response& out) {
    const auto news = all.call(from.matches[1].str(), "latest");
    if (!news)
      return answer(out, news.error());
    out.status = news->empty() ? 404 : 200;
    out.set_content(*news, "text/plain");
  });
  to.Get("/state", [&all](const httplib::Request&, httplib::Response& out) {
    nlohmann::ordered_json state;
    for (std::uint32_t number = 0; number < shard_count; ++number) {
      const auto holder = all.holder(number);
      state[std::to_string(number)] = holder ? holder->process : "";
    }
    out.set_content(state.dump() + '\n', "application/json");
  });
}

// -- the process ----------------------------------------------------------------------------------

int fail(const quorate::error& why) {
  std::cerr << "feeds: " << to_string(why) << '\n';
  return 1;
}

int run(const quorate::node_options& options, const quorate::endpoint& http, const sigset_t& ends) {
  auto node = quorate::node::start(options);
  if (!node)
    return fail(node.error());
  if (const auto joined = node->wait_until_joined(1min); !joined)
    return fail(joined.error());
  const auto store = node->client();
  const auto feeds = quorate::watched_map::start(store, quorate::prefix("feed/"));
  newsroom news{store};
  quorate::shard_callbacks work;
  work.on_call = [&news](quorate::incoming_call x) {
    x.answer(news.latest(x.held(), std::string{x.key()}));
  };
  quorate::shards_options layout;
  layout.count = shard_count;
  layout.hash = quorate::shard_hash::mixed;
  const auto all = quorate::shards::join(store, "feeds", work, layout);
  if (!feeds || !all)
    return fail(feeds ? all.error() : feeds.error());

  httplib::Server server;
  add_routes(server, store, *all);
  if (!server.bind_to_port(http.host.c_str(), http.port))
    return fail(make_error(quorate::errc::address_unusable, to_string(http) + " is in use."));
  std::atomic<bool> has_to_end{false};
  std::thread fetches{[&] { fetch_again_and_again(news, *all, *feeds, has_to_end); }};
  std::thread answers{[&server] { server.listen_after_bind(); }};

  int signal = 0;
  sigwait(&ends, &signal);
  has_to_end = true;
  fetches.join();
  server.stop();
  answers.join();
  const auto stopped = node->stop(); // Gives the shards back first.
  return stopped ? 0 : fail(stopped.error());
}

} // namespace

int main(int argc, char** argv) {
  // Before there are threads, which inherit it.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

  auto known = quorate::node_options_description();
  known.add_options()("http", po::value<std::string>()->default_value("127.0.0.1:8080"),
                      "Where the service answers.")("help", "Show this.");
  const auto line = quorate::parse_command_line({argv + 1, argv + argc}, known);
  if (!line)
    return fail(line.error());
  if (line->count("help") > 0)
    return std::cout << known, 0;
  const auto options = quorate::read_options<quorate::node_options>(*line);
  const auto http = quorate::parse_endpoint((*line)["http"].as<std::string>());
  if (!options || !http)
    return fail(options ? http.error() : options.error());
  return run(*options, *http, ends);
}
