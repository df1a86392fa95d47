// The application framework, `quorate::service::run_application` and `durable_service`. Link
// `quorate::service`.
#pragma once

#if !__has_include("service/application.hpp")
#error "This header needs the CMake target quorate::service, or pkg-config's quorate-service."
#endif

#include "service/application.hpp"
#include "service/durable_service.hpp"
