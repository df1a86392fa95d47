// Connects `durable::set_reader` and `durable::importer` to streams, the store, the database and
// the set's hosts.
#include "quorate/durable/transfer.hpp"

#include "actors/durable/database.hpp"
#include "actors/durable/entity_lines.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/durable/operator_guard.hpp"
#include "actors/durable/type_registry.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/operator/set_reader.hpp"

#include <istream>
#include <ostream>

namespace quorate {

namespace {

durable::set_reader::endpoints export_endpoints(const client& store) {
  durable::set_reader::endpoints io{api::bulk_endpoints_of(store)};
  io.read_together = [&store](kv::txn reads) {
    return api::read_and_wait(store, std::move(reads));
  };
  return io;
}

} // namespace

result<export_outcome> export_durable_entities(const client& store, const std::string& set,
                                               std::ostream& out, const export_options& options) {
  const auto timeout_ms = api::clamp_job_duration_ms(options.retry_timeout);
  auto io = export_endpoints(store);
  std::optional<durable::set_access> database;
  if (options.database != nullptr) {
    auto access = api::access_set(store, set, *options.database);
    if (!access)
      return access.error();
    io.database = &database.emplace(std::move(*access));
  }
  const durable::bulk_steps steps{set, io, timeout_ms};
  api::entity_line_writer writer{[&](std::string_view stored) {
    const auto types = steps.retry([&] { return api::type_registry::read(store, set); });
    return types ? result<std::string>{types->layout_of(stored)} : types.error();
  }};
  const auto check_output = [&out] {
    return out ? result<void>{}
               : make_error(errc::precondition_failed, "The export can't be written.");
  };
  export_outcome outcome;
  io.visit = [&](const durable::entity_content& entity) -> result<void> {
    const auto lines = writer.to_lines(entity);
    if (!lines)
      return lines.error();
    out << *lines;
    ++outcome.entities;
    outcome.rows += entity.rows.size();
    if (options.progress)
      options.progress(outcome);
    return check_output();
  };
  io.refuse = [&outcome](const std::string& key, std::string cause) {
    outcome.refused.add({key, 0, std::move(cause)});
  };
  auto done = durable::set_reader{set, std::move(io), options.omits_pending, timeout_ms}.run(
    options.key, options.is_prefix || options.key.empty());
  out.flush();
  if (done)
    done = check_output();
  return done ? result<export_outcome>{std::move(outcome)} : done.error();
}

/// The first check covers a client that acts on behalf of a user, which the owners don't see.
result<import_outcome> import_durable_entities(const client& store, const std::string& set,
                                               std::istream& in, const import_options& options) {
  const auto start = in.tellg();
  if (start == std::istream::pos_type(-1))
    return make_error(errc::invalid_argument, "The input of an import must be seekable.");
  if (auto allowed = api::check_operator_access(store, set, api::operator_access::write); !allowed)
    return allowed.error();
  api::operator_client owners{store, set};
  durable::importer::endpoints io{api::bulk_endpoints_of(store)};
  io.read_input = [&](const auto& visit, transfer_failures& bad_lines) {
    return in.seekg(start) ? api::read_entity_lines(in, visit, bad_lines)
                           : make_error(errc::invalid_argument, "The input can't be read again.");
  };
  // Each check goes to another shard, so that all hosts see some of the lines.
  io.check = [&owners, count = std::uint64_t{}](const auto& request) mutable {
    return owners.send_to_owner(std::to_string(++count), request);
  };
  io.send = [&owners](const auto& requests) { return owners.send(requests); };
  return durable::importer{set, std::move(io), options,
                           api::clamp_job_duration_ms(options.retry_timeout)}
    .run();
}

} // namespace quorate
