// Converts membership reports to the JSON objects of docs/schemas/. Conversions that the HTTP
// endpoints also use are in service/json.hpp.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/history.hpp"
#include "service/json.hpp"

namespace quorate::app {

service::json to_json_object(const explanation& report);
service::json to_json_object(const transition_report& report);
service::json to_json_object(const change_preview& change);
service::json to_json_object(const intent_preview& x);
service::json to_json_object(const membership_plan& plan);
service::json to_json_object(const op_report& report);
service::json to_json_object(const refusal_record& x);

} // namespace quorate::app
