// Renders the pages of a document as concurrent jobs. The first failure cancels the others.
#pragma once

#include <quorate/durable.hpp>

#include <string>

namespace fan_out {

struct document {
  int pages = 0;
  int bytes = 0;
  std::string failure{};
  QUORATE_SCHEMA("document", 1, pages, bytes, failure)
};

struct start {
  int pages = 0; ///< Up to 128, which is the limit of one handler call.
  QUORATE_SCHEMA("start", 1, pages)
};
struct cancel {
  QUORATE_SCHEMA("cancel", 1)
};
struct await_size {
  using reply = int;
  QUORATE_SCHEMA("await_size", 1)
};
struct render {
  using reply = int; ///< The page's size.
  int page = 0;
  QUORATE_SCHEMA("render", 1, page)
};

inline constexpr quorate::entity_set<document, start, cancel, await_size> documents{"documents"};
inline constexpr quorate::job_queue<render> renderers{"renderers"};

using entity = quorate::durable_entity<document>;

inline quorate::result<void> on_start(entity& self, const start& request) {
  if (self.exists())
    return quorate::refuse("already_started");
  self.save();
  for (self->pages = 0; self->pages < request.pages; ++self->pages)
    self.ask(renderers, render{self->pages}, quorate::named(std::to_string(self->pages)));
  return {};
}

inline void give_up(entity& self, const std::string& reason) {
  for (int page = 0; page < self->pages; ++page)
    self.cancel_question(std::to_string(page));
  self->failure = reason;
}

inline void on_rendered(entity& self, const quorate::result<int>& size) {
  if (size)
    self->bytes += *size;
  else
    give_up(self, "failed: " + size.error().message);
}

inline quorate::result<int> on_await_size(const entity& self, const await_size&) {
  if (!self.exists() || self.open_questions() != 0)
    return self.wait();
  if (!self->failure.empty())
    return quorate::refuse(self->failure);
  return self->bytes;
}

inline quorate::durable_behavior<document> behavior() {
  return quorate::durable_behavior<document>{}
    .on<start>(on_start)
    .on_reply<render>(on_rendered)
    .on_late_reply<render>([](entity&, const render&, const quorate::result<int>&) {})
    .on<cancel>([](entity& self, const cancel&) { give_up(self, "cancelled"); })
    .on_read<await_size>(on_await_size);
}

} // namespace fan_out
