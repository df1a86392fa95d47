// The parts of `durable_entities` that `testing::durable_testbed` and `operator_client` share.
#pragma once

#include "quorate/durable.hpp"
#include "runtime/schema/stored_type.hpp"

#include <string>
#include <string_view>

namespace quorate::api {

result<void> check_durable_options(const durable_options& options);
/// Returns the handler's reply as a local value of `type`, or the handler's error.
result<std::string> to_local_reply(const durable::stored_type& type,
                                   const result<std::string>& response);

/// Like `durable_entities::connect`.
result<std::shared_ptr<durable_entities::state>> connect_durable_caller(const client& store,
                                                                        const std::string& set);
/// Sends a message without checking its type or size. `done` gets the reply's bytes, or an error.
void send_raw_request(const durable_entities::state& target, std::string key, std::string message,
                      const request_options& options, client::callback<std::string> done);

} // namespace quorate::api
