// A feed reader of identical processes. Each process embeds a node, polls the feeds of the shards
// that it owns, and serves every feed over HTTP by calling the feed's owner.
//
//   feeds --name n1 --data-dir data1
//     --initial-nodes n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403
//
// Takes all node options (docs/options.md), and `--http HOST:PORT` for these routes:
//
//   PUT /feeds/NAME   the body is an address, http://HOST:PORT/PATH, which is fetched from now on
//   GET /feeds/NAME   the feed's latest content
//   GET /state        the owner of each shard
//
// run.sh starts three processes, kills one, and shows that its feeds fail over.
#include "examples/background_server.hpp"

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

// -- polling --------------------------------------------------------------------------------------

/// An address is `http://HOST:PORT/PATH`.
std::string fetch(const std::string& address) {
  const auto path = address.find('/', std::string{"http://"}.size());
  httplib::Client host{address.substr(0, path)};
  host.set_connection_timeout(1s);
  host.set_read_timeout(1s);
  const auto answer = host.Get(path != std::string::npos ? address.substr(path).c_str() : "/");
  return answer ? answer->body : "can't be reached";
}

/// Caches the latest content of this process's feeds, and writes changes to the store for the next
/// owner.
class feed_cache {
public:
  explicit feed_cache(quorate::client store) : store_(std::move(store)) {
    // nop
  }

  quorate::result<std::string> latest(const quorate::shard& shard, const std::string& name) {
    {
      const std::lock_guard guard{mutex_};
      if (const auto found = entries_.find(name);
          found != entries_.end() && found->second.token == shard.token)
        return found->second.text;
    }
    const auto stored = store_.get("news/" + name);
    if (!stored)
      return stored.error();
    return *stored ? (*stored)->value : "";
  }

  /// The write is fenced: it has no effect if the shard has moved while this process was paused.
  void publish(const quorate::shard& shard, const std::string& name, const std::string& text) {
    const auto before = latest(shard, name);
    if (!before)
      return;
    if (*before != text) {
      quorate::txn write;
      write.when = {shard.still_held};
      write.then = {quorate::put_request{"news/" + name, text}};
      if (const auto done = store_.run(write); !done || !done->succeeded)
        return;
    }
    const std::lock_guard guard{mutex_};
    entries_[name] = {shard.token, text};
  }

private:
  struct entry {
    quorate::fencing_token token; ///< The entry is stale once the shard has another token.
    std::string text;
  };

  quorate::client store_;
  std::mutex mutex_;
  std::map<std::string, entry> entries_;
};

void poll_feeds(feed_cache& cache, const quorate::shards& all, const quorate::watched_map& feeds,
                const std::atomic<bool>& is_stopping) {
  for (; !is_stopping; std::this_thread::sleep_for(1s))
    for (const auto& shard : all.owned())
      for (const auto& [key, feed] : feeds.all())
        if (const auto name = key.substr(std::string{"feed/"}.size());
            all.shard_of(name) == shard.number)
          cache.publish(shard, name, fetch(feed.value));
}

// -- HTTP -----------------------------------------------------------------------------------------

void send_error(httplib::Response& response, const quorate::error& error) {
  response.status = error.code == quorate::errc::invalid_argument ? 400 : 503;
  response.set_content(to_string(error) + '\n', "text/plain");
}

void add_routes(httplib::Server& server, quorate::client store, const quorate::shards& all) {
  server.Put("/feeds/([^/]+)",
             [store](const httplib::Request& request, httplib::Response& response) mutable {
               const auto put = store.put("feed/" + request.matches[1].str(), request.body);
               if (!put)
                 send_error(response, put.error());
             });
  server.Get("/feeds/([^/]+)",
             [&all](const httplib::Request& request, httplib::Response& response) {
               const auto news = all.call(request.matches[1].str(), "latest");
               if (!news)
                 return send_error(response, news.error());
               response.status = news->empty() ? 404 : 200;
               response.set_content(*news, "text/plain");
             });
  server.Get("/state", [&all](const httplib::Request&, httplib::Response& response) {
    nlohmann::ordered_json state;
    for (std::uint32_t number = 0; number < shard_count; ++number) {
      const auto owner = all.owner(number);
      state[std::to_string(number)] = owner ? owner->process : "";
    }
    response.set_content(state.dump() + '\n', "application/json");
  });
}

// -- the process ----------------------------------------------------------------------------------

int fail(const quorate::error& error) {
  std::cerr << "feeds: " << to_string(error) << '\n';
  return 1;
}

int run(const quorate::node_options& options, const quorate::endpoint& http,
        const sigset_t& stop_signals) {
  auto node = quorate::node::start(options);
  if (!node)
    return fail(node.error());
  if (const auto joined = node->wait_until_joined(1min); !joined)
    return fail(joined.error());
  const auto store = node->client();
  const auto feeds = quorate::watched_map::start(store, quorate::prefix("feed/"));
  feed_cache news{store};
  quorate::shard_callbacks callbacks;
  callbacks.on_call = [&news](quorate::incoming_call x) {
    x.reply(news.latest(x.owned_shard(), std::string{x.key()}));
  };
  quorate::shards_options layout;
  layout.count = shard_count;
  const auto all = quorate::shards::join(store, "feeds", callbacks, layout);
  if (!feeds || !all)
    return fail(feeds ? all.error() : feeds.error());

  httplib::Server server;
  add_routes(server, store, *all);
  if (!server.bind_to_port(http.host.c_str(), http.port))
    return fail(make_error(quorate::errc::address_unusable, to_string(http) + " is in use."));
  {
    const example::background_server serving{server};
    std::atomic<bool> is_stopping{false};
    std::thread poller{[&] { poll_feeds(news, *all, *feeds, is_stopping); }};
    int signal = 0;
    sigwait(&stop_signals, &signal);
    is_stopping = true;
    poller.join();
  }
  const auto stopped = node->stop(); // Hands off the shards first.
  return stopped ? 0 : fail(stopped.error());
}

} // namespace

int main(int argc, char** argv) {
  // Block the signals before starting threads, which inherit the signal mask.
  sigset_t stop_signals;
  sigemptyset(&stop_signals);
  sigaddset(&stop_signals, SIGTERM);
  sigaddset(&stop_signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &stop_signals, nullptr);

  auto description = quorate::node_options_description();
  description.add_options()("http", po::value<std::string>()->default_value("127.0.0.1:8080"),
                            "Where the service answers.")("help", "Show this.");
  const auto line = quorate::parse_command_line({argv + 1, argv + argc}, description);
  if (!line)
    return fail(line.error());
  if (line->count("help") > 0)
    return std::cout << quorate::format_help(description), 0;
  const auto options = quorate::read_options<quorate::node_options>(*line);
  const auto http = quorate::parse_endpoint((*line)["http"].as<std::string>());
  if (!options || !http)
    return fail(options ? http.error() : options.error());
  return run(*options, *http, stop_signals);
}
