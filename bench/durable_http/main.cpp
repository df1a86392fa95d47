// The service that the scripts of this folder load. With IDLE_SETS in its environment, it hosts
// that many further sets. With DOCUMENTS, it also hosts two sets for large states. With
// POSTGRES_URL, the counters have that database.
#include <quorate/application.hpp>

#ifdef WITH_PROTOBUF
#include <document.pb.h>
#include <quorate/protobuf.hpp>
#endif

#ifdef WITH_POSTGRES
#include <quorate/postgres.hpp>
#endif

#include <cstdlib>
#include <list>
#include <map>
#include <vector>

namespace {

struct padded_count {
  std::uint32_t count = 0;
  std::string padding = std::string(200, 'x');
  std::map<std::string, std::string> entries{};
  QUORATE_SCHEMA("count", 1, count, padding, entries)
};
struct add {
  using reply = std::uint32_t;
  std::uint32_t amount = 0;
  QUORATE_SCHEMA("add", 1, amount)
};
struct follow {
  using reply = quorate::event_list<std::uint32_t>;
  std::uint64_t cursor = 0;
  QUORATE_SCHEMA("follow", 1, cursor)
};
struct peek {
  using reply = std::uint32_t;
  QUORATE_SCHEMA("peek", 1)
};
/// Goes from entity to entity until that Unix time.
struct relay {
  std::int64_t until_ms = 0;
  std::uint32_t copies = 1;
  QUORATE_SCHEMA("relay", 1, until_ms, copies)
};
struct fill {
  std::uint32_t bytes = 0;
  QUORATE_SCHEMA("fill", 1, bytes)
};
struct line {
  std::string article{};
  std::string description{};
  std::uint32_t quantity = 0;
  QUORATE_SCHEMA("line", 1, article, description, quantity)
};
struct section {
  std::vector<line> lines{};
  QUORATE_SCHEMA("section", 1, lines)
};
/// Asks for the sum of an order's quantities.
struct total {
  using reply = std::uint32_t;
  std::vector<section> sections{};
  QUORATE_SCHEMA("total", 1, sections)
};
constexpr quorate::entity_set<padded_count, add, follow> counters{"counters"};

struct log_state {
  QUORATE_SCHEMA("log", 1)
};
struct append {
  std::string text{};
  std::uint32_t count = 1;
  QUORATE_SCHEMA("append", 1, text, count)
};
constexpr quorate::entity_set<log_state, append> logs{"logs"};
constexpr quorate::table<std::uint64_t, append> entries{"e"};

quorate::result<follow::reply> on_follow(const quorate::durable_entity<padded_count>& self,
                                         const follow& request) {
  if (self->count <= request.cursor)
    return self.wait();
  return follow::reply{{self->count, self->count}};
}

void on_append(quorate::durable_entity<log_state>& self, const append& request) {
  for (auto left = request.count; left > 0; --left)
    self[entries].put(self[entries].size(), {request.text});
}

void on_relay(quorate::durable_entity<padded_count>& self, const relay& message) {
  ++self->count;
  if (self.now().time_since_epoch() < std::chrono::milliseconds{message.until_ms})
    for (auto left = message.copies; left > 0; --left)
      self.send(std::to_string(1 + self.random(1'000)), relay{message.until_ms});
}

void on_fill(quorate::durable_entity<padded_count>& self, const fill& request) {
  constexpr std::uint32_t entry_bytes = 25;
  for (std::uint32_t number = 0; number < request.bytes / entry_bytes; ++number)
    self->entries[std::to_string(1'000'000 + number)] = std::string(16, 'x');
}

std::uint32_t on_total(const quorate::durable_entity<padded_count>&, const total& request) {
  std::uint32_t sum = 0;
  for (const auto& part : request.sections)
    for (const auto& each : part.lines)
      sum += each.quantity;
  return sum;
}

#ifdef WITH_PROTOBUF
struct document {
  std::uint32_t count = 0;
  std::vector<line> lines{};
  QUORATE_SCHEMA("document", 1, count, lines)
};
constexpr quorate::entity_set<document, add> structs{"structs"};
constexpr quorate::entity_set<bench::Document, add> protobufs{"protobufs"};

std::vector<line> make_lines(const fill& request) {
  constexpr std::uint32_t line_bytes = 50;
  std::vector<line> lines(request.bytes / line_bytes);
  for (std::uint32_t number = 0; number < lines.size(); ++number)
    lines[number] = {std::to_string(10'000'000 + number), std::string(34, 'x'), 1 + number % 9};
  return lines;
}

/// The two sets have the same content, as a struct and as a protobuf message.
void host_documents(quorate::service::durable_service& service) {
  quorate::durable_behavior<document> of_struct;
  of_struct.on<add>([](auto& self, const add& x) { return self->count += x.amount; })
    .on<fill>([](auto& self, const fill& x) { self->lines = make_lines(x); })
    .expose<add, fill>();
  quorate::durable_behavior<bench::Document> of_protobuf;
  of_protobuf
    .on<add>([](auto& self, const add& x) {
      self->set_count(self->count() + x.amount);
      return self->count();
    })
    .on<fill>([](auto& self, const fill& x) {
      self->clear_lines();
      for (const auto& each : make_lines(x)) {
        auto& added = *self->add_lines();
        added.set_article(each.article);
        added.set_description(each.description);
        added.set_quantity(each.quantity);
      }
    })
    .expose<add, fill>();
  service.host(structs, of_struct).host(protobufs, of_protobuf);
}
#endif

} // namespace

int main(int argc, char** argv) {
  quorate::durable_behavior<padded_count> behavior;
  behavior.on<add>([](auto& self, const add& x) { return self->count += x.amount; })
    .on_read<peek>([](const auto& self, const peek&) { return self->count; })
    .on_read<total>(on_total)
    .on<relay>(on_relay)
    .on<fill>(on_fill)
    .stream<follow>(on_follow)
    .expose<add, peek, total, relay, fill>();
  quorate::durable_behavior<log_state> log_behavior;
  log_behavior.use(entries).on<append>(on_append).expose<append>();
  quorate::durable_options one_owner; // All logs are then equally far from the leader.
  one_owner.shards.count = 1;
  std::list<std::string> idle_names;
  quorate::service::durable_service service;
  quorate::durable_options counter_options;
#ifdef WITH_POSTGRES
  if (const char* url = std::getenv("POSTGRES_URL"))
    counter_options.database = quorate::postgres::open(url).value();
#endif
  service.host(counters, behavior, counter_options).host(logs, log_behavior, one_owner);
  const char* idle_sets = std::getenv("IDLE_SETS");
  for (int left = idle_sets != nullptr ? std::stoi(idle_sets) : 0; left > 0; --left)
    service.host(decltype(counters){idle_names.emplace_back("idle" + std::to_string(left))},
                 behavior);
#ifdef WITH_PROTOBUF
  if (std::getenv("DOCUMENTS") != nullptr)
    host_documents(service);
#endif
  return service.run(argc, argv);
}
