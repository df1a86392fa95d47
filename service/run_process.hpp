// The part of `run_application` that `durable_service::run` shares.
#pragma once

#include "service/application_options.hpp"
#include "service/lifecycle.hpp"

#include <quorate/service/application.hpp>

#include <functional>
#include <vector>

namespace quorate::service {

struct process_main {
  std::function<result<void>(lifecycle&, const application_settings&)> serve;
  /// Returns the ports that `serve` opens. May be null.
  std::function<std::vector<port_settings>(const application_settings&)> ports{};
};

/// Like `run_application`, but the process is unready until `main` makes it ready.
int run_process(int argc, const char* const* argv,
                const std::vector<application_option>& custom_options, const process_main& main,
                const procedure_table& procedures, const application_hooks& hooks);

} // namespace quorate::service
