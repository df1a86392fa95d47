// The application framework, `quorate::service::run_application` and `durable_service`. Link
// `quorate::service`.
#pragma once

#include <quorate/service/application.hpp>
#include <quorate/service/durable_service.hpp>
