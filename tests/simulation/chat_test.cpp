// The chat example's rooms under random faults, with streams at each process and a worker that
// `durable_service` runs.
#include "examples/chat/chat.hpp"

#include "examples/patterns/webhooks.hpp"
#include "tests/simulation/helpers.hpp"

#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/application.hpp>

#include <deque>
#include <map>
#include <regex>

namespace simulation_test {
namespace {

/// The numbers of the posted webhooks. A worker may repeat a job after a fault.
std::vector<std::uint64_t> posted_numbers;

int chat_main(int argc, char** argv) {
  static constexpr chat::room_settings settings{10'000};
  return service::durable_service{}
    .host(chat::rooms, chat::room_behavior(settings))
    .host(webhooks::endpoints, webhooks::behavior().expose<webhooks::event>())
    .work(webhooks::senders, 2,
          [](const job&, const webhooks::post& x) { posted_numbers.push_back(x.number); })
    .run(argc, argv);
}

void post_until_accepted(simulation& world, const std::string& path, const nlohmann::json& body) {
  world.eventually(
    [&] {
      httplib::Client connection{three_names[world.random(3)], 8080};
      connection.set_connection_timeout(500ms);
      connection.set_read_timeout(1s);
      const auto response = connection.Post(path, {{"Idempotency-Key", body.dump()}}, body.dump(),
                                            "application/json");
      return response && response->status == 200;
    },
    path + " keeps failing.");
}

struct reader_state {
  std::vector<std::string> texts;
  std::uint64_t cursor = 0;
};

/// Follows the room until the connection fails or is idle for two seconds.
void follow(const std::string& process, reader_state& reader) {
  httplib::Client connection{process, 8080};
  connection.set_connection_timeout(500ms);
  connection.set_read_timeout(2s);
  const std::regex event{R"re(id: (\d+)\ndata: .*"text":"(\d+)".*\n\n)re"};
  std::string unread;
  connection.Get("/rooms/lobby/follow", {{"Last-Event-ID", std::to_string(reader.cursor)}},
                 [&](const char* data, std::size_t size) {
                   unread.append(data, size);
                   for (std::smatch found; std::regex_search(unread, found, event);
                        unread = found.suffix()) {
                     reader.texts.push_back(found[2]);
                     reader.cursor = std::stoull(found[1]);
                   }
                   return true;
                 });
}

TEST(chat, shows_each_line_once_and_posts_each_webhook_in_order) {
  expect_pass([](simulation& world) {
    for (const auto& name : three_names)
      world.start(name, chat_main, {"--api", "0.0.0.0:8080"});
    std::vector<std::string> said;
    std::map<std::string, reader_state> shown;
    std::deque<background_load> readers;
    for (const auto& name : three_names)
      readers.emplace_back(200ms, [&name, &reader = shown[name]] { follow(name, reader); });
    {
      const background_load writer{
        100ms, [&] {
          const auto text = std::to_string(said.size());
          post_until_accepted(world, "/rooms/lobby/say", {{"who", "ada"}, {"text", text}});
          post_until_accepted(world, "/endpoints/shop/event",
                              {{"body", std::string(4 - text.size(), '0') + text}});
          said.push_back(text);
        }};
      fault_options faults;
      faults.duration_max = 4s;
      faults.interval = 1s;
      world.run_with_faults(12s, faults);
    }
    for (const auto& name : three_names) {
      world.eventually([&] { return shown[name].texts.size() >= said.size(); },
                       name + " misses lines.");
      EXPECT_EQ(shown[name].texts, said);
    }
    std::uint64_t newest = 0;
    world.eventually(
      [&] {
        for (const auto number : std::exchange(posted_numbers, {})) {
          EXPECT_LE(number, newest + 1);
          newest = std::max(newest, number);
        }
        return newest == said.size();
      },
      "Webhooks are missing.");
  });
}

} // namespace
} // namespace simulation_test
