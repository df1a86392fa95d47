// A listening socket in CAF's multiplexer.
#pragma once

#include "actors/network/read_handler.hpp"

namespace quorate::network {

/// The owner of a `listening_socket`. The same rules as for `stream_owner`.
class listening_owner {
public:
  /// A new non-blocking connection, which the owner has to close.
  virtual void accepted(int socket) = 0;
  /// The process may open no more files, or the system has no memory: nothing is taken until
  /// `resume`.
  virtual void exhausted() = 0;

protected:
  ~listening_owner() = default;
};

/// Replaces CAF's doorman, which takes a whole processor at the limit of file descriptors, because
/// a connection that can't be accepted stays acceptable.
///
/// Thread safety: none; the multiplexer's thread only.
class listening_socket final : public read_handler<listening_owner> {
public:
  listening_socket(caf::io::network::default_multiplexer& loop, int socket, listening_owner& owner);

  /// New connections wait in the system's queue until `resume`.
  using read_handler::pause;

  void handle_event(operation op) override;

private:
  ~listening_socket() override = default;
};

} // namespace quorate::network
