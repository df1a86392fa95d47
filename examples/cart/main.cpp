// A shop of identical processes. Each customer's cart is an entity: an actor that runs in the
// process that owns its shard, and receives requests from every process.
//
//   cart --name n1 --data-dir data1
//     --initial-nodes n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403
//
// Takes all node options (docs/options.md), and `--api HOST:PORT` for these routes:
//
//   PUT /carts/CUSTOMER/ITEM   the body is the quantity
//   GET /carts/CUSTOMER        all items, as JSON
//
// run.sh starts three processes, restarts each while customers shop, and verifies the carts.
#include "examples/background_server.hpp"

#include <caf/all.hpp>
#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/application.hpp>
#include <quorate/entities.hpp>
#include <quorate/in_actor.hpp>
#include <quorate/quorate.hpp>

#include <charconv>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

// -- messages -------------------------------------------------------------------------------------

struct put_item {
  std::string name;
  int count = 0;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, put_item& x) {
  return f(caf::meta::type_name("put_item"), x.name, x.count);
}

struct list_items {};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, list_items&) {
  return f(caf::meta::type_name("list_items"));
}

struct items {
  std::map<std::string, int> count;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, items& x) {
  return f(caf::meta::type_name("items"), x.count);
}

namespace {

using namespace std::chrono_literals;

// -- a cart ---------------------------------------------------------------------------------------

/// Keeps its items in the store. While it awaits the store, it blocks no thread and handles no
/// other message.
class cart final : public caf::event_based_actor {
public:
  cart(caf::actor_config& config, quorate::entity me, quorate::client store)
    : caf::event_based_actor(config),
      me_(std::move(me)),
      store_(std::move(store)) {
    // nop
  }

  caf::behavior make_behavior() override {
    return {
      [this](const put_item& item) {
        return with_items([this, item](caf::response_promise& reply) {
          items_->count[item.name] = item.count;
          save(reply);
        });
      },
      [this](const list_items&) {
        return with_items([this](caf::response_promise& reply) { reply.deliver(*items_); });
      },
    };
  }

private:
  /// Loads the items on first use.
  caf::delegated<items> with_items(const std::function<void(caf::response_promise&)>& next) {
    auto reply = make_response_promise();
    if (items_)
      return next(reply), caf::delegated<items>{};
    auto on_loaded =
      [=, this](const quorate::result<std::optional<quorate::versioned_value>>& found) mutable {
        if (!found)
          return reply.deliver(quorate::to_caf_error(found.error()));
        items_.emplace();
        if (*found)
          nlohmann::json::parse((*found)->value).get_to(items_->count);
        next(reply);
      };
    store_.get("cart/" + me_.key(), quorate::read_level::linearizable,
               quorate::await_in(this, on_loaded));
    return {};
  }

  void save(caf::response_promise reply) {
    quorate::txn write;
    write.when = {me_.owned_shard().still_held}; // Another process may have the cart by now.
    write.then = {quorate::put_request{"cart/" + me_.key(), nlohmann::json(items_->count).dump()}};
    auto on_saved = [=, this](const quorate::result<quorate::txn_result>& written) mutable {
      if (written && written->succeeded)
        return reply.deliver(*items_);
      items_.reset(); // The next message loads what the store has.
      reply.deliver(written ? caf::make_error(caf::sec::runtime_error, "The cart has moved; retry.")
                            : quorate::to_caf_error(written.error()));
    };
    store_.run(write, quorate::await_in(this, on_saved));
  }

  const quorate::entity me_;
  quorate::client store_;
  std::optional<items> items_;
};

// -- HTTP -----------------------------------------------------------------------------------------

/// Sends a request to a cart, and turns the reply into an HTTP response.
template <class Message>
void ask(caf::actor_system& host, const caf::actor& receiver, Message message,
         httplib::Response& out) {
  caf::scoped_actor self{host};
  self->request(receiver, 5s, std::move(message))
    .receive(
      [&](const items& x) {
        out.set_content(nlohmann::json(x.count).dump() + '\n', "application/json");
      },
      [&](const caf::error& error) {
        out.status = 503;
        out.set_content(host.render(error) + '\n', "text/plain");
      });
}

void add_routes(httplib::Server& to, caf::actor_system& host, const quorate::entities& carts) {
  to.Put("/carts/([^/]+)/([^/]+)", [&](const httplib::Request& from, httplib::Response& out) {
    int quantity = 0;
    const auto& body = from.body;
    if (std::from_chars(body.data(), body.data() + body.size(), quantity).ec != std::errc{}) {
      out.status = 400;
      return out.set_content("The body must be a quantity.\n", "text/plain");
    }
    ask(host, carts.at(from.matches[1]), put_item{from.matches[2], quantity}, out);
  });
  to.Get("/carts/([^/]+)", [&](const httplib::Request& from, httplib::Response& out) {
    ask(host, carts.at(from.matches[1]), list_items{}, out);
  });
}

// -- the process ----------------------------------------------------------------------------------

quorate::result<void> run(quorate::service::application& self) {
  const auto api = quorate::parse_endpoint(self.option("api"));
  if (!api)
    return api.error();
  auto& host = self.actor_system();
  const auto store = self.client();
  const auto messages = quorate::entity_messages{}
                          .add<put_item>("put_item")
                          .add<list_items>("list_items")
                          .add<items>("items");
  const auto spawn_cart = [&](const quorate::entity& me) { return host.spawn<cart>(me, store); };
  quorate::entities_options options;
  const auto carts = quorate::entities::join(store, host, "carts", messages, spawn_cart, options);
  if (!carts)
    return carts.error();

  httplib::Server server;
  add_routes(server, host, *carts);
  if (!server.bind_to_port(api->host.c_str(), api->port))
    return make_error(quorate::errc::address_unusable, to_string(*api) + " is in use.");
  const example::background_server serving{server};
  self.wait_for_shutdown();
  return {}; // The destructor of `carts` hands the carts off to the other processes.
}

} // namespace

int main(int argc, char** argv) {
  return quorate::service::run_application(
    argc, argv, {{"api", "127.0.0.1:8080", "The address of the shop's HTTP API."}}, run);
}
