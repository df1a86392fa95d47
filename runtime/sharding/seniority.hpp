// Who plans: the member that joined first of those that are there. Each other one waits for the
// member before it alone, so an end wakes one process, however many there are.
//
// Thread safety: none; one owner. Complexity: O(1) an event.
#pragma once

#include "messages/watch.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/sharding/request.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::sharding {

class seniority {
public:
  /// `members`: what their keys begin with.
  explicit seniority(std::string members) : members_(std::move(members)) {
    // nop
  }

  /// When this process joined; zero: it isn't a member.
  void on_joined(revision at);

  std::optional<request> next_request(std::uint64_t now_ms);
  void answered(answer what, std::uint64_t now_ms);
  std::uint64_t due_ms() const;

  /// As those of `range_copy`.
  std::uint64_t wanted_watch() const noexcept {
    return state_ == state::waits ? watch_ : 0;
  }
  kv::watch_begin watch_request() const;
  void on_news(const client_side::watch_news& what);

  bool is_first() const noexcept {
    return state_ == state::first;
  }

private:
  enum class state { outside, unknown, waits, first };

  std::string members_;
  request_pace pace_;
  state state_ = state::outside;
  revision joined_{};
  revision asked_for_{}; ///< `joined_` when the request left that is under way; zero: none is.
  std::string before_;   ///< The key of the member before this one,
  revision from_{};      ///< and since when its end would be news.
  std::uint64_t watch_ = 0;
};

} // namespace quorate::sharding
