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
  std::string document{};
  QUORATE_SCHEMA("render", 1, page, document)
};

inline constexpr quorate::entity_set<document, start, cancel, await_size> documents{"documents"};
inline constexpr quorate::job_queue<render> renderers{"renderers"};

using entity = quorate::durable_entity<document>;

inline quorate::result<void> on_start(entity& self, const start& request) {
  if (self.exists())
    return quorate::refuse("already_started");
  if (request.pages < 1 || request.pages > 128)
    return quorate::refuse("invalid_page_count");
  for (; self->pages < request.pages; ++self->pages)
    self.ask(renderers, render{self->pages, self.key()});
  return {};
}

inline void on_cancel(entity& self, const cancel&) {
  if (self.open_questions() != 0) // Otherwise the work has ended, and its result stays.
    self->failure = "cancelled";
  self.cancel_questions();
}

inline void on_rendered(entity& self, const quorate::result<int>& size) {
  if (size) {
    self->bytes += *size;
    return;
  }
  self->failure = "failed: " + size.error().message;
  self.cancel_questions();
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
    .on<cancel>(on_cancel)
    .on_read<await_size>(on_await_size);
}

} // namespace fan_out
