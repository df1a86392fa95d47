// Looks up the properties of error codes, and formats errors as text.
#include "quorate/result.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <cstdio>
#include <cstdlib>
#include <utility>

namespace quorate {

std::string_view to_string(errc code) noexcept {
  return base::properties_of(code).name;
}

std::string_view sentence(errc code) noexcept {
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
  return make_error(code, std::string{sentence(code)});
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

void abort_with(const error& err) {
  std::fprintf(stderr, "took the value of an error: %s\n", to_string(err).c_str());
  std::abort();
}

} // namespace quorate
