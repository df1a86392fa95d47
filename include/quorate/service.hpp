// A node's health checks, metrics, dashboard and log, `quorate::service::node_service`, and an HTTP
// server. Link `quorate::service`.
#pragma once

#include <quorate/service/http_server.hpp>
#include <quorate/service/node_service.hpp>
