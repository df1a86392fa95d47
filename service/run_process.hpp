// The part of `run_application` that `durable_service::run` shares.
#pragma once

#include "service/application_options.hpp"
#include "service/lifecycle.hpp"

#include <quorate/service/application.hpp>

#include <functional>
#include <vector>

namespace quorate::service {

using process_main = std::function<result<void>(lifecycle&, const application_settings&)>;

/// Like `run_application`, but the process is unready until `serve` makes it ready.
int run_process(int argc, const char* const* argv,
                const std::vector<application_option>& custom_options, const process_main& serve,
                const procedure_table& procedures, const application_hooks& hooks);

} // namespace quorate::service
