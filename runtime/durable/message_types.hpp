// The messages that a host handles, and their replies. Checks the types of callers and senders, and
// converts their values (stored_type.hpp).
//
// Thread safety: immutable after `add`.
#pragma once

#include "runtime/durable/handler.hpp"
#include "runtime/schema/stored_type.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// The metadata of a request.
struct request_types {
  request_types(const stored_type& message, const stored_type& reply);

  std::string full;
  /// Has references in place of long layouts. An owner that can't resolve them, such as a host of
  /// release 0.7.0, refuses the request with `malformed`. Empty if there is no long layout.
  std::string compact;
};

/// Calls `stored_type::check_peer`, after resolving a reference.
using peer_checker = std::function<result<std::shared_ptr<const peer_type>>(
  const stored_type&, const std::string& peer_layout)>;

/// The form in which a caller can read its reply.
struct reply_form {
  enum class kind : std::uint8_t { stored, framed, original, json };

  kind wanted = kind::stored;
  std::size_t message_index = 0;
  bool hides_exception = false; ///< The caller is a user, and an exception's text may be secret.
};

class message_types {
public:
  /// The description of a `void` reply is empty.
  void add(stored_type message, stored_type reply);

  /// Returns the index of the type of a stored message. Errors: `malformed`.
  result<std::size_t> find(std::string_view bytes) const;
  const stored_type& message(std::size_t index) const {
    return types_.at(index).message;
  }
  const stored_type& reply(std::size_t index) const {
    return types_.at(index).reply;
  }

  /// Checks a request, and sets `form`. Callers of release 0.4.0 send no metadata. A
  /// message of an unknown type is accepted, because its reply may be stored.
  result<incoming_request> accept(request_record request, std::string_view metadata,
                                  reply_form& form, const peer_checker& check_peer) const;
  /// Returns the shortest metadata of a caller with the types of this process.
  std::string_view metadata(std::size_t index) const {
    return types_.at(index).metadata;
  }
  /// Converts an encoded `reply_record`. Errors: `outcome_unknown`, `response_lost`.
  result<std::string> reply_in(const reply_form& form, std::string_view record) const;

private:
  struct handled_type {
    stored_type message;
    stored_type reply;
    std::string metadata;
  };

  result<bool> check_reply(std::size_t index, const request_metadata& caller,
                           const peer_checker& check_peer) const;

  std::vector<handled_type> types_;
};

} // namespace quorate::durable
