// Access to the individual values of a message, with any CAF version.
#pragma once

#include <caf/config.hpp>
#include <caf/message.hpp>
#include <caf/type_id.hpp>
#if CAF_MAJOR_VERSION < 1
#include <caf/rtti_pair.hpp>
#include <caf/type_erased_tuple.hpp>
#endif

#include <cstddef>
#include <cstdint>
#include <string>
#include <typeindex>
#include <utility>

namespace quorate::actors {

/// Identifies a type in CAF, either by type id or by C++ type.
using type_key = std::pair<std::uint64_t, std::type_index>;

#if CAF_MAJOR_VERSION < 1

using mail_content = caf::type_erased_tuple;

inline type_key type_at(const mail_content& x, std::size_t index) {
  const auto type = x.type(index);
  return {type.first, type.second != nullptr ? std::type_index{*type.second} : typeid(void)};
}

inline std::string type_name_at(const mail_content& x, std::size_t index) {
  const auto type = x.type(index);
  return type.second != nullptr ? type.second->name() : caf::to_string(type);
}

inline const void* value_at(const mail_content& x, std::size_t index) {
  return x.get(index);
}

#else

using mail_content = caf::message;

inline type_key type_at(const mail_content& x, std::size_t index) {
  return {x.type_at(index), typeid(void)};
}

inline std::string type_name_at(const mail_content& x, std::size_t index) {
  return std::string{caf::query_type_name(x.type_at(index))};
}

inline const void* value_at(const mail_content& x, std::size_t index) {
  return x.cdata().at(index);
}

#endif

} // namespace quorate::actors
