// Sends a post to any number of followers, exactly once each, in transactions of 100 messages.
#pragma once

#include <quorate/durable.hpp>

#include <string>

namespace broadcast {

struct author {
  QUORATE_SCHEMA("author", 1)
};
struct feed {
  QUORATE_SCHEMA("feed", 1)
};

struct follower {
  std::string name{};
  QUORATE_SCHEMA("follower", 1, name)
};
/// Reaches the followers whose names sort after `after`.
struct publish {
  std::string text{};
  std::string after{};
  QUORATE_SCHEMA("publish", 1, text, after)
};
struct post {
  std::string text{};
  QUORATE_SCHEMA("post", 1, text)
};

inline constexpr quorate::entity_set<author, follower, publish> authors{"authors"};
inline constexpr quorate::entity_set<feed, post> feeds{"feeds"};
inline constexpr quorate::table<std::string, follower> followers{"followers"};

using entity = quorate::durable_entity<author>;

inline void on_publish(entity& self, const publish& request) {
  const auto page = self[followers].after(request.after, 100);
  for (const auto& [name, each] : page)
    self.send(feeds[name], post{request.text});
  if (!page.empty())
    self.send(authors[self.key()], publish{request.text, page.back().first});
}

inline quorate::durable_behavior<author> behavior() {
  return quorate::durable_behavior<author>{}
    .use(followers)
    .on<follower>([](entity& self, const follower& x) { self[followers].put(x.name, x); })
    .on<publish>(on_publish);
}

} // namespace broadcast
