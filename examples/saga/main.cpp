// A process of the order saga (docs/durable.md). It takes `--api`, `--postgres` and all options of
// a node. With SAGA_TRACE in its environment, it logs each handler call with its trace id.
#include "examples/saga/saga.hpp"

#include <quorate/application.hpp>
#include <quorate/postgres.hpp>
#include <quorate/trace.hpp>

#include <cstdlib>
#include <iostream>
#include <sstream>

namespace {

/// A service with a tracing library would export a span here.
void log_committed_call(const quorate::committed_call& call) {
  std::ostringstream line;
  line << "event=call set=" << call.set << " message=" << call.message
       << " trace_id=" << quorate::trace_id_of(call.traceparent)
       << " span_id=" << quorate::span_id_of(call.traceparent)
       << " parent_id=" << quorate::span_id_of(call.parent) << '\n';
  std::cerr << line.str(); // One write, so that the lines of different threads don't mix.
}

} // namespace

int main(int argc, char** argv) {
  quorate::durable_options options;
  if (std::getenv("SAGA_TRACE") != nullptr)
    options.on_committed_call = log_committed_call;
  return quorate::service::durable_service{}
    .host(saga::orders, saga::order_behavior(), options)
    .host(saga::stocks, saga::stock_behavior(), options)
    .database("postgres", quorate::postgres::open)
    .run(argc, argv);
}
