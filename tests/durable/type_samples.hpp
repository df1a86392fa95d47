// Helpers for the tests of a service's own types.
#pragma once

#include "quorate/durable.hpp"
#include "actors/durable/json_input.hpp"
#include "runtime/schema/layout_json.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::type_samples {

using ::testing::HasSubstr;

template <class T>
struct box {
  using reply = box;
  T value = T();
  QUORATE_SCHEMA("box", 1, value)
};

template <class T>
std::string failure_of(const result<T>& outcome) {
  return outcome ? "no error" : to_string(outcome.error());
}

template <class T>
T read_back(const T& value) {
  return detail::read_reply<T>(fields::write_tagged(value)).value();
}

template <class T>
std::string json_of(const T& value) {
  static const auto type = durable::parse_layout(detail::description_of<T>());
  return durable::to_api_json(type, fields::write_tagged(value).value()).value_or("no JSON");
}

template <class T>
result<T> from_request(std::string_view json) {
  static const auto type = durable::parse_layout(detail::description_of<T>());
  return detail::read_reply<T>(
    api::from_json(detail::json_type_of<T>(), type, json, api::json_source::request));
}

/// Converts a value to a job's text and back.
template <class T>
result<T> through_job(const T& value) {
  const auto text = detail::to_job_text(detail::description_of<T>(), fields::write_tagged(value));
  return detail::read_reply<T>(text ? detail::from_job_text(detail::json_type_of<T>(), *text)
                                    : text);
}

} // namespace quorate::type_samples
