// Sends messages to other nodes from the calling thread, bypassing the connection actors.
#pragma once

#include "messages/node.hpp"
#include "actors/network/network_settings.hpp"

#include <chrono>
#include <vector>

namespace quorate::network {

/// Opens a connection for each message, and blocks until all receivers have read their message or
/// the timeout has passed. A message whose receiver is unreachable is lost. Host names are looked
/// up before the timeout starts.
void send_bypassing_actors(const network_settings& network, const std::vector<node_mail>& messages,
                           std::chrono::milliseconds timeout);

} // namespace quorate::network
