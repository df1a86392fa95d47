// A node's health checks, metrics, dashboard and log, `quorate::service::node_service`, and an HTTP
// server. Link `quorate::service`.
#pragma once

#if !__has_include("service/http_server.hpp")
#error "This header needs the CMake target quorate::service, or pkg-config's quorate-service."
#endif

#include "service/http_server.hpp"
#include "service/node_service.hpp"
