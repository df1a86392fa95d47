// A gRPC service with its own `main`, signal handling, logger and protobuf messages, which gains
// durable entities, a server stream and a job (docs/embedding.md).
//
//   grpc_bank NAME DATA-DIR GRPC-ADDRESS NODE=ADDRESS...
#include <bank.grpc.pb.h>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <grpcpp/grpcpp.h>
#include <quorate/application.hpp>
#include <quorate/error_kind.hpp>
#include <quorate/protobuf.hpp>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>

QUORATE_PROTOBUF(bank::Deposit, bank::Account)
QUORATE_PROTOBUF(bank::Lookup, bank::Account)
QUORATE_PROTOBUF(bank::Follow, quorate::event_list<bank::Entry>)

namespace bank {
namespace {

using namespace std::chrono_literals;
using quorate::service::log_level;
using quorate::service::service_client;

// -- the entities and the job ---------------------------------------------------------------------

constexpr quorate::entity_set<Account, Deposit, Lookup, Follow, ReceiptSent> accounts{"accounts"};
constexpr quorate::table<std::uint64_t, Entry> entries{"entries"};
constexpr quorate::job_queue<SendReceipt> receipts{"receipts"};

using account = quorate::durable_entity<Account>;

/// The state, the row and the job are committed together.
quorate::result<Account> on_deposit(account& self, const Deposit& deposit) {
  if (deposit.amount() <= 0 || deposit.amount() > INT64_MAX - self->balance())
    return quorate::refuse("The amount must be positive, and must fit into the balance.");
  self->set_balance(self->balance() + deposit.amount());
  self->set_entries(self->entries() + 1);
  self->set_last_entry(self.next_cursor(self->last_entry()));
  Entry entry;
  entry.set_number(self->last_entry());
  entry.set_amount(deposit.amount());
  entry.set_request_id(deposit.request_id());
  *entry.mutable_labels() = deposit.labels();
  self[entries].put(entry.number(), entry);
  SendReceipt receipt;
  receipt.set_account(deposit.account());
  receipt.set_entry(entry.number());
  self.enqueue(receipts, receipt);
  return self.state();
}

quorate::result<quorate::event_list<Entry>> on_follow(const account& self, const Follow& request) {
  auto page = self[entries].page_after(request.cursor());
  if (page.empty())
    return self.wait();
  return page;
}

quorate::durable_behavior<Account> account_behavior() {
  return quorate::durable_behavior<Account>{}
    .use(entries)
    .on<Deposit>(on_deposit)
    .on<ReceiptSent>(
      [](account& self, const ReceiptSent&) { self->set_receipts_sent(self->receipts_sent() + 1); })
    .on_read<Lookup>([](const account& self, const Lookup&) { return self.state(); })
    .stream<Follow>(on_follow);
}

/// A job may run twice, so its name is the request's idempotency key.
quorate::result<void> send_receipt(const quorate::job& job, const SendReceipt& receipt,
                                   const service_client& service) {
  spdlog::info("sending the receipt for entry {}", receipt.entry());
  return service.request(accounts[receipt.account()], ReceiptSent{}, {job.name});
}

// -- the gRPC service -----------------------------------------------------------------------------

grpc::Status to_status(const quorate::error& failure) {
  switch (quorate::kind_of(failure.code)) {
  case quorate::error_kind::invalid_request:
    return {grpc::INVALID_ARGUMENT, failure.message};
  case quorate::error_kind::unreachable:
  case quorate::error_kind::outcome_unknown:
    return {grpc::UNAVAILABLE, failure.message};
  default:
    return {grpc::FAILED_PRECONDITION, failure.message};
  }
}

grpc::Status respond(quorate::result<Account> reply, Account* response) {
  if (!reply)
    return to_status(reply.error());
  *response = std::move(*reply);
  return grpc::Status::OK;
}

/// With the caller's deadline, an overloaded entity refuses a request instead of running it late.
std::chrono::milliseconds time_left(const grpc::ServerContext& call) {
  const auto left = call.deadline() - std::chrono::system_clock::now();
  return std::clamp(std::chrono::floor<std::chrono::milliseconds>(left), 1ms, 10'000ms);
}

class bank_service final : public Bank::Service {
public:
  explicit bank_service(const service_client& service) : service_(service) {}

  grpc::Status Credit(grpc::ServerContext* call, const Deposit* deposit, Account* out) override {
    if (deposit->request_id().empty())
      return {grpc::INVALID_ARGUMENT, "A deposit needs a request_id."};
    const quorate::request_options options{deposit->request_id(), time_left(*call)};
    return respond(service_.request(accounts[deposit->account()], *deposit, options), out);
  }

  grpc::Status Get(grpc::ServerContext* call, const Lookup* lookup, Account* out) override {
    const quorate::request_options options{{}, time_left(*call)};
    return respond(service_.request(accounts[lookup->account()], *lookup, options), out);
  }

  grpc::Status Statement(grpc::ServerContext* call, const Follow* from,
                         grpc::ServerWriter<Entry>* out) override {
    auto reader = service_.follow(accounts[from->account()], *from);
    while (!call->IsCancelled()) {
      const auto events = reader.next(5s);
      if (!events && events.error().code == quorate::errc::not_ready)
        continue;
      if (!events)
        return to_status(events.error());
      for (const auto& [number, entry] : *events)
        if (!out->Write(entry))
          return grpc::Status::CANCELLED;
    }
    return grpc::Status::CANCELLED;
  }

private:
  const service_client& service_;
};

// -- the process ----------------------------------------------------------------------------------

void log_line(log_level level, std::string_view line) {
  const auto severity = level == log_level::info   ? spdlog::level::info
                        : level == log_level::warn ? spdlog::level::warn
                                                   : spdlog::level::err;
  spdlog::log(severity, "quorate: {}", line);
}

int failed(const std::string& reason) {
  spdlog::error("{}", reason);
  return EXIT_FAILURE;
}

int serve(const quorate::service::start_options& options, const std::string& address) {
  boost::asio::io_context loop;
  boost::asio::signal_set signals{loop, SIGTERM, SIGINT};
  signals.async_wait([&loop](auto, int) { loop.stop(); });

  auto service = quorate::service::durable_service{}
                   .host(accounts, account_behavior())
                   .work(receipts, 4, send_receipt)
                   .start(options);
  if (!service)
    return failed(to_string(service.error()));

  bank_service rpcs{*service};
  grpc::EnableDefaultHealthCheckService(true);
  const auto server = grpc::ServerBuilder{}
                        .AddListeningPort(address, grpc::InsecureServerCredentials())
                        .RegisterService(&rpcs)
                        .BuildAndStart();
  if (server == nullptr)
    return failed("can't listen at " + address);
  auto& health = *server->GetHealthCheckService();
  for (health.SetServingStatus(false); !loop.stopped(); loop.run_for(200ms)) {
    const auto ready = service->wait_until_ready(0s);
    health.SetServingStatus(ready.has_value());
    if (!ready && ready.error().code != quorate::errc::deadline_exceeded)
      break; // The error is permanent, and `stop` returns it.
  }

  health.Shutdown();
  service->begin_drain(); // Ends the streams, for which the server would wait.
  server->Shutdown(std::chrono::system_clock::now() + 5s);
  if (const auto stopped = service->stop(20s); !stopped)
    std::_Exit(failed(to_string(stopped.error()))); // A hung handler may still use the logger.
  return EXIT_SUCCESS;
}

} // namespace
} // namespace bank

int main(int argc, char** argv) {
  if (argc < 5)
    return bank::failed("usage: grpc_bank NAME DATA-DIR GRPC-ADDRESS NODE=ADDRESS...");
  quorate::service::start_options options;
  options.node.name = argv[1];
  options.node.data_dir = argv[2];
  options.node.initial_nodes.assign(argv + 4, argv + argc);
  options.on_log = bank::log_line;
  return bank::serve(options, argv[3]);
}
