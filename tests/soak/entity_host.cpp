// Hosts the soak's durable entities. It takes the options of a node, reads one request per line
// from standard input, and prints "ok VERSION" or "error MESSAGE" for each:
//
//   ACTION KEY VERSION STATE_BYTES MESSAGE_BYTES REPLY_BYTES OUTPUTS OUTPUT_BYTES IS_IDEMPOTENT
//
// The actions are `read`, `erase`, `write`, and three writes with outputs: `send`, `remind` and
// `enqueue`. An entity that doesn't exist has version 0.
#include <quorate/durable.hpp>
#include <quorate/service/application.hpp>

#include <chrono>
#include <cstdint>
#include <iostream>
#include <random>
#include <string>

namespace {

struct blob {
  std::uint64_t version = 0;
  std::string data{};
  QUORATE_SCHEMA("blob", 1, version, data)
};

/// A message or reminder, whose delivery changes nothing.
struct note {
  std::string data{};
  QUORATE_SCHEMA("note", 1, data)
};

struct command {
  using reply = blob;
  std::string action{};
  std::uint64_t version = 0;
  std::uint32_t state_bytes = 0, reply_bytes = 0, outputs = 0, output_bytes = 0;
  std::string padding{};
  QUORATE_SCHEMA("command", 1, action, version, state_bytes, reply_bytes, outputs, output_bytes,
                 padding)
};

/// Returns bytes that the storage can't compress.
std::string random_bytes(std::size_t size, std::uint64_t seed) {
  std::string out(size, '\0');
  std::mt19937_64 generator{seed};
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < size; ++i, bits >>= 8U) {
    if (i % sizeof bits == 0)
      bits = generator();
    out[i] = static_cast<char>(bits);
  }
  return out;
}

blob handle(quorate::durable_entity<blob>& self, const command& request) {
  if (request.action == "erase")
    self.erase();
  else if (request.action != "read")
    self.state() = {request.version, random_bytes(request.state_bytes, request.version)};
  const note output{random_bytes(request.output_bytes, request.version)};
  for (std::uint32_t i = 0; i < request.outputs; ++i) {
    const auto name = std::to_string(i);
    if (request.action == "send")
      self.send("receiver" + name, output);
    else if (request.action == "remind")
      self.set_reminder(name, std::chrono::milliseconds{100 * i}, output);
    else if (request.action == "enqueue")
      self.enqueue("outputs", std::to_string(request.version) + '-' + name, output.data);
  }
  return {self.state().version, random_bytes(request.reply_bytes, request.version)};
}

quorate::result<void> serve(quorate::service::application& app) {
  quorate::durable_behavior<blob> behavior;
  behavior.on<command>(handle).on<note>([](quorate::durable_entity<blob>&, const note&) {});
  quorate::durable_options options;
  options.cache_bytes_max = std::size_t{32} << 20U;
  options.idempotency_retention = std::chrono::seconds{10};
  const auto join = [&] {
    return quorate::durable_entities::join(app.client(), "blobs", behavior, options);
  };
  auto blobs = join();
  command request;
  std::string key;
  std::size_t message_bytes = 0;
  bool is_idempotent = false;
  while (std::cin >> request.action >> key >> request.version >> request.state_bytes
         >> message_bytes >> request.reply_bytes >> request.outputs >> request.output_bytes
         >> is_idempotent) {
    if (!blobs && blobs.error().code == quorate::errc::memory_full)
      return blobs.error();
    if (!blobs) // The members may have been down.
      blobs = join();
    if (!blobs) {
      std::cout << "error join: " << to_string(blobs.error().code) << std::endl;
      continue;
    }
    request.padding.assign(message_bytes, 'm');
    const auto reply = blobs->request(key, request,
                                      {is_idempotent ? std::to_string(request.version) : ""});
    if (reply)
      std::cout << "ok " << reply->version << std::endl;
    else
      std::cout << "error " << to_string(reply.error().code) << std::endl;
  }
  return {};
}

} // namespace

int main(int argc, char** argv) {
  return quorate::service::run_application(argc, argv, {}, serve);
}
