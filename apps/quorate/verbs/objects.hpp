// Converts membership reports to the JSON objects of docs/schemas/. Conversions that the HTTP
// endpoints also use are in service/json.hpp. Pure.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/history.hpp"
#include "service/json.hpp"

namespace quorate::app {

service::json object_of(const explanation& report);
service::json object_of(const transition_report& report);
service::json object_of(const change_preview& change);
service::json object_of(const intent_preview& x);
service::json object_of(const membership_plan& plan);
service::json object_of(const op_report& report);
service::json object_of(const refusal_record& x);

} // namespace quorate::app
