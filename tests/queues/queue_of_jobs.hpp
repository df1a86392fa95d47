// A fixture with an in-process cluster, where each client counts as a separate process.
#pragma once

#include "quorate/local_cluster.hpp"
#include "quorate/queue.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>

namespace quorate {

class queue_of_jobs : public ::testing::Test {
protected:
  queue_of_jobs() {
    local_cluster_options options;
    options.nodes = 1;
    options.deadline = std::chrono::seconds{20};
    options.work_lease = std::chrono::seconds{1};
    options.procedures["order"] = [](procedure_call& call) -> result<std::string> {
      const auto added = enqueue(call, "mails", call.input(), "from a procedure");
      if (call.input() == "refused")
        return make_error(errc::invalid_argument);
      return added ? result<std::string>{"added"} : added.error();
    };
    options.procedures["countdown"] = [](procedure_call& call) -> result<std::string> {
      for (const auto* name : {"3", "2", "1"})
        enqueue(call, "mails", name, "").value();
      return "";
    };
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    cluster_.emplace(std::move(*made));
  }

  queue open_queue() {
    return queue{cluster_->client(), "mails"};
  }

  std::size_t count_jobs(job_state state) {
    const auto found = open_queue().list(state);
    return found ? found->jobs.size() : SIZE_MAX;
  }

  std::optional<local_cluster> cluster_;
};

} // namespace quorate
