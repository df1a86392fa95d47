// Joins a set of shards, and calls the owner of a key (docs/shards.md).
#include <quorate/quorate.hpp>

#include <iostream>
#include <string>

int fail(const quorate::error& reason) {
  std::cerr << to_string(reason) << '\n';
  return 1;
}

int main() {
  auto cluster = quorate::local_cluster::start(); // In production: quorate::node::start(options).
  if (!cluster)
    return fail(cluster.error());
  auto store = cluster->client();

  quorate::shard_callbacks callbacks;
  callbacks.on_begin = [](const quorate::shard&) { /* Load the shard's state. */ };
  callbacks.on_end = [](const quorate::shard&) { /* Stop its work, and drop its state. */ };
  callbacks.on_call = [&store](quorate::incoming_call call) {
    quorate::txn write;
    write.when = {call.owned_shard().still_held}; // Fencing: false once the shard has moved.
    const auto key = "status/" + std::string{call.key()};
    write.then = {quorate::put_request{key, std::string{call.input()}}};
    const auto done = store.run(write);
    if (!done)
      return call.reply(done.error());
    if (!done->succeeded)
      return call.reply(make_error(quorate::errc::precondition_failed, "The shard has moved."));
    call.reply("saved by the owner of shard " + std::to_string(call.owned_shard().number));
  };

  quorate::shards_options options;
  options.count = 16; // The count and the hash are the same in every process.
  auto users = quorate::shards::join(store, "users", callbacks, options);
  if (!users)
    return fail(users.error());

  const auto reply = users->call("ann", "online"); // Runs on_call in the process that owns "ann".
  if (!reply)
    return fail(reply.error());
  std::cout << *reply << '\n';
}
