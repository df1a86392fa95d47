#include "platform/postgres/libpq.hpp"

#include <dlfcn.h>

namespace quorate::postgres {

namespace {

result<libpq_functions> open_libpq() {
  const auto missing = make_error(errc::invalid_argument,
                                  "PostgreSQL's client library libpq.so.5, version 14 or later, "
                                  "can't be loaded. Install it (on Debian: libpq5).");
  void* library = ::dlopen("libpq.so.5", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr)
    return missing;
  libpq_functions out;
  bool is_complete = true;
#define QUORATE_FIND_FUNCTION(name)                                                                \
  out.name = reinterpret_cast<decltype(out.name)>(::dlsym(library, #name));                        \
  is_complete = is_complete && out.name != nullptr;
  QUORATE_LIBPQ_FUNCTIONS(QUORATE_FIND_FUNCTION)
#undef QUORATE_FIND_FUNCTION
  return is_complete ? result<libpq_functions>{out} : missing;
}

} // namespace

const result<libpq_functions>& load_libpq() {
  static const auto& loaded = *new result<libpq_functions>{open_libpq()}; // Threads may outlive
                                                                          // statics.
  return loaded;
}

} // namespace quorate::postgres
