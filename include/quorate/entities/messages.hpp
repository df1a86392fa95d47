// The registry of entity message types. Each type has a name that is the same in every process,
// regardless of compiler and CAF version.
//
//   const auto messages = quorate::entity_messages{}
//                           .add<add_item>("add_item")
//                           .add<contents>("contents")
//                           .add_errors<cart_error>("cart_error");
#pragma once

#include <caf/actor_control_block.hpp>
#include <caf/config.hpp>
#include <caf/error.hpp>
#include <caf/message.hpp>
#include <caf/type_id.hpp>
#include <quorate/entities/fields.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#if CAF_MAJOR_VERSION < 1
#include <caf/make_message.hpp>
#include <caf/rtti_pair.hpp>
#endif

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeindex>
#include <utility>

namespace quorate {

/// The message types that entities can exchange; bool, numbers and strings are registered by
/// default. A process rejects a message with an unknown name or version, and the sender gets an
/// error that names the message.
class QUORATE_EXPORT entity_messages {
public:
  entity_messages();

  /// Registers a message type. Use a new `version` for each change of its fields. For a rolling
  /// upgrade, register the new version's type in addition to the old type (docs/shards.md).
  template <class T>
  entity_messages& add(std::string name, std::uint32_t version = 1) {
    static_assert(std::is_default_constructible_v<T> && std::is_copy_constructible_v<T>,
                  "quorate: a message must be default-constructible and copyable.");
    return add({std::move(name), version, type_of<T>(), write<T>, read<T>});
  }

  /// Registers a CAF error enum that entities reply with. The requester receives the same value;
  /// for unregistered errors it receives only the text.
  template <class Enum>
  entity_messages& add_errors(std::string name) {
    return add({std::move(name), type_of_errors<Enum>(), make<Enum>});
  }

  // -- internal -----------------------------------------------------------------------------------

  /// Identifies a type for CAF: by its number, or by its C++ type.
  using caf_type = std::pair<std::uint64_t, std::type_index>;
  using writer = bool(const void* value, std::string& out, std::size_t bytes_max);
  using reader = bool(std::string_view in, caf::message& out);
  using error_maker = caf::error(std::uint8_t code, std::string text);

  struct message {
    std::string name;
    std::uint32_t version = 1;
    caf_type type{0, typeid(void)};
    writer* write = nullptr;
    reader* read = nullptr;
  };
  struct errors {
    std::string name;
    std::uint64_t category = 0;
    error_maker* make = nullptr;
  };
  class QUORATE_LOCAL state;
  const std::shared_ptr<state>& all() const noexcept {
    return state_;
  }

private:
  entity_messages& add(message entry);
  entity_messages& add(errors entry);

  template <class T>
  static caf_type type_of() {
#if CAF_MAJOR_VERSION < 1
    const auto type = caf::make_rtti_pair<T>();
    return {type.first, type.second != nullptr ? std::type_index{*type.second} : typeid(void)};
#else
    return {caf::type_id_v<T>, typeid(void)};
#endif
  }
  template <class Enum>
  static std::uint64_t type_of_errors() {
    return static_cast<std::uint64_t>(caf::error{static_cast<Enum>(1)}.category());
  }

  template <class T>
  static bool write(const void* value, std::string& out, std::size_t bytes_max) {
    return fields::write(*static_cast<const T*>(value), out, bytes_max);
  }
  template <class T>
  static bool read(std::string_view in, caf::message& out) {
    T value{};
    if (!fields::read(in, value))
      return false;
    out = caf::make_message(std::move(value));
    return true;
  }
  template <class Enum>
  static caf::error make(std::uint8_t code, std::string text) {
    caf::error plain{static_cast<Enum>(code)};
    if (text.empty())
      return plain;
#if CAF_MAJOR_VERSION < 1
    return {code, plain.category(), caf::make_message(std::move(text))};
#else
    return {static_cast<Enum>(code), std::move(text)};
#endif
  }

  std::shared_ptr<state> state_;
};

} // namespace quorate
