// A stream of the articles with one topic, whose cursor also passes the other articles.
#pragma once

#include <quorate/durable.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace filtered_stream {

struct channel {
  std::uint64_t last = 0;
  QUORATE_SCHEMA("channel", 1, last)
};

struct article {
  std::string topic{};
  QUORATE_SCHEMA("article", 1, topic)
};

struct follow_topic {
  using reply = quorate::event_list<std::optional<article>>;
  std::uint64_t cursor = 0;
  std::string topic{};
  QUORATE_SCHEMA("follow_topic", 1, cursor, topic)
};

inline constexpr quorate::entity_set<channel, article, follow_topic> channels{"channels"};
inline constexpr quorate::table<std::uint64_t, article> articles{"articles"};

using entity = quorate::durable_entity<channel>;

inline quorate::result<follow_topic::reply> on_follow(const entity& self,
                                                      const follow_topic& request) {
  const auto page = self[articles].page_after(request.cursor);
  if (page.empty())
    return self.wait();
  follow_topic::reply events;
  for (const auto& [number, each] : page)
    if (each.topic == request.topic)
      events.emplace_back(number, each);
  if (page.back().second.topic != request.topic)
    events.emplace_back(page.back().first, std::nullopt);
  return events;
}

inline quorate::durable_behavior<channel> behavior() {
  return quorate::durable_behavior<channel>{}
    .use(articles)
    .on<article>([](entity& self, const article& x) {
      self->last = self.next_cursor(self->last);
      self[articles].put(self->last, x);
    })
    .stream<follow_topic>(on_follow)
    .expose<article>();
}

} // namespace filtered_stream
