// A service whose processes take orders from a queue, and reserve stock with a stored procedure.
#include <quorate/application.hpp>
#include <quorate/quorate.hpp>

#include <sstream>
#include <string>

namespace {

// Runs atomically inside the store. The input is "ORDER ITEM".
quorate::result<std::string> reserve(quorate::procedure_call& call) {
  std::string order;
  std::string item;
  if (!(std::istringstream{call.input()} >> order >> item))
    return make_error(quorate::errc::invalid_argument, "The input must be ORDER ITEM.");
  if (auto earlier = call.get("order/" + order))
    return *earlier; // A job may run twice, so the procedure is idempotent.
  const auto stock = std::stoll(call.get("stock/" + item).value_or("0"));
  const std::string outcome = stock > 0 ? "confirmed" : "sold-out";
  if (stock > 0)
    call.put("stock/" + item, std::to_string(stock - 1));
  call.put("order/" + order, outcome);
  return outcome;
}

// Runs in every process, after its node has joined the cluster.
quorate::result<void> take_orders(quorate::service::application& app) {
  auto store = app.client();
  quorate::queue orders{store, "orders"};
  const auto workers = orders.work(4, [&store](const quorate::job& job) {
    const auto reserved = store.call("reserve", job.name + ' ' + job.value);
    return reserved ? quorate::result<std::string>{reserved->answer} : reserved.error();
  });
  if (!workers)
    return workers.error();
  app.wait_for_shutdown(); // Until SIGTERM or SIGINT.
  return {};
}

} // namespace

int main(int argc, char** argv) {
  return quorate::service::run_application(argc, argv, {}, take_orders, {{"reserve", reserve}});
}
