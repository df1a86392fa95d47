// The application framework, `quorate::service::run_application`. Link `quorate::service`.
#pragma once

#if !__has_include("service/application.hpp")
#error "This header needs the CMake target quorate::service, or pkg-config's quorate-service."
#endif

#include "service/application.hpp"
