// Looks up the properties of error codes, and formats errors as text.
#include "quorate/internal/errors.hpp"

#include "quorate/result.hpp"
#include "runtime/base/handler_scope.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <utility>

namespace quorate {

std::string_view to_string(errc code) noexcept {
  return base::properties_of(code).name;
}

std::string_view message_of(errc code) noexcept {
  return base::properties_of(code).message;
}

error_kind kind_of(errc code) noexcept {
  return base::properties_of(code).kind;
}

std::string_view advice_for(errc code) noexcept {
  return base::properties_of(code).advice;
}

bool names_revision(errc code) noexcept {
  return base::has_trait(code, base::has_revision);
}

error make_error(errc code) {
  return make_error(code, std::string{message_of(code)});
}

error make_error(errc code, std::string message) {
  error result;
  result.code = code;
  result.message = std::move(message);
  return result;
}

std::string to_string(const error& err) {
  std::string text{to_string(err.code)};
  text += ": ";
  text += err.message;
  return text;
}

namespace {

thread_local int handler_scope_depth = 0;

} // namespace

base::handler_scope::handler_scope() noexcept {
  ++handler_scope_depth;
}

base::handler_scope::~handler_scope() {
  --handler_scope_depth;
}

void abort_with(const error& err) {
  const auto text = err.code == errc::none ? "took the error of a value"
                                           : "took the value of an error: " + to_string(err);
  if (handler_scope_depth > 0)
    throw std::logic_error{text};
  std::fprintf(stderr, "%s\n", text.c_str());
  std::abort();
}

} // namespace quorate
