// Describes at run time what the fields of a durable entity's types mean: their widths and units,
// and the names of fields, alternatives and enumerators. A set records these descriptions, and
// compares them with those of later releases. docs/internals/storage_format.md has the grammar.
//
// Services don't use this header directly.
#pragma once

#include <quorate/durable/schema.hpp>
#include <quorate/durable/type_checks.hpp>

#include <algorithm>
#include <atomic>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::detail {

/// Returns the layout of the protobuf message with a full name, or nothing if the program lacks it.
using layout_finder = std::string (*)(const std::string& name);

/// The library's own form of a description, which is set once. It takes no lock, because the
/// processes of a simulation share static objects. A copy is empty.
class parsed_description {
public:
  parsed_description() = default;
  parsed_description(const parsed_description&) noexcept {
    // nop
  }
  parsed_description& operator=(const parsed_description&) = delete;
  ~parsed_description() {
    delete owner_.load();
  }

  const void* get() const noexcept {
    const auto* owner = owner_.load();
    return owner != nullptr ? owner->get() : nullptr;
  }
  /// Keeps the earlier value, if another thread has set one.
  void set(std::shared_ptr<const void> value) {
    const auto* added = new std::shared_ptr<const void>{std::move(value)};
    if (decltype(added) none = nullptr; !owner_.compare_exchange_strong(none, added))
      delete added;
  }

private:
  std::atomic<const std::shared_ptr<const void>*> owner_{nullptr};
};

/// A state, message or reply without its C++ type.
struct type_description {
  std::string tag{};
  std::string layout{};
  std::string short_layout{}; ///< The layout that release 0.4.0 compares.
  /// Each function encodes a default-constructed struct. The layout has the indexes.
  std::vector<std::function<std::string()>> defaults{};
  /// The names of the structs that have a member which is neither listed nor declared.
  std::vector<std::string> incomplete_schemas{};

  /// The parts of a struct that only its JSON needs.
  struct declaration {
    std::string_view name{};
    std::string_view required{}; ///< The arguments of `QUORATE_REQUIRED`.
  };
  std::vector<declaration> structs{}; ///< With the indexes of `defaults`.

  /// The containers that have more data than their elements: each name, and what isn't stored.
  std::map<std::string, std::string> incomplete_containers{};
  layout_finder find_layout = nullptr; ///< For the content of a `google.protobuf.Any`.
  mutable parsed_description parsed{};
};

// -- names, from the compiler's signature of a function -------------------------------------------

constexpr bool is_identifier_character(char x) noexcept {
  return x == '_' || (x >= '0' && x <= '9') || (x >= 'a' && x <= 'z') || (x >= 'A' && x <= 'Z');
}

inline std::string escape_member_name(std::string_view name) {
  std::string out;
  for (const char each : name)
    out += is_identifier_character(each) || each == '.'
             ? std::string{each}
             : '%' + std::to_string(static_cast<unsigned char>(each));
  return out;
}

/// Returns the former names of a member, each followed by `|`. `renames` is a text such as
/// `price -> amount, qty -> count`.
inline std::string former_names(std::string_view renames, std::string_view name) {
  const auto trimmed = [](std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \""), text.size()));
    return text.substr(0, text.find_last_not_of(" \"") + 1);
  };
  std::string out;
  while (!renames.empty()) {
    const auto rename = renames.substr(0, renames.find(','));
    renames.remove_prefix(std::min(rename.size() + 1, renames.size()));
    if (const auto arrow = rename.find("->");
        arrow != rename.npos && trimmed(rename.substr(arrow + 2)) == name)
      out += escape_member_name(trimmed(rename.substr(0, arrow))) + '|';
  }
  return out;
}

/// Returns the identifier at the end of `text`, or nothing if a number is there.
constexpr std::string_view last_identifier(std::string_view text) noexcept {
  auto start = text.size();
  while (start > 0 && is_identifier_character(text[start - 1]))
    --start;
  return start < text.size() && text[start] > '9' ? text.substr(start) : std::string_view{};
}

template <class T>
auto unqualified_name_of() {
  const std::string_view signature = __PRETTY_FUNCTION__;
  return last_identifier(signature.substr(0, signature.find_first_of("<]", signature.find('='))));
}

template <auto Value>
constexpr auto enumerator_name_of() {
  const std::string_view signature = __PRETTY_FUNCTION__;
  return last_identifier(signature.substr(0, signature.size() - 1));
}

// An enum without a fixed underlying type can't hold every number that is tried.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#ifdef __clang__
#pragma clang diagnostic ignored "-Wunknown-warning-option"
#pragma clang diagnostic ignored "-Wenum-constexpr-conversion"
#endif
template <class Enum, std::size_t Number, class = void>
inline constexpr std::string_view enumerator_name{};
template <class Enum, std::size_t Number>
inline constexpr std::string_view enumerator_name<
  Enum, Number, std::void_t<std::integral_constant<Enum, static_cast<Enum>(Number)>>> =
  enumerator_name_of<static_cast<Enum>(Number)>();
#pragma GCC diagnostic pop

// -- traits ---------------------------------------------------------------------------------------

/// Whether `T` is a map with unique keys.
template <class T, class = void>
inline constexpr bool is_map = false;
template <class T>
inline constexpr bool is_map<
  T, std::void_t<decltype(std::declval<T&>().at(std::declval<typename T::key_type>()))>> = true;

template <class T, class = void>
inline constexpr bool is_unordered = false;
template <class T>
inline constexpr bool is_unordered<T, std::void_t<typename T::hasher>> = true;

// -- descriptions ---------------------------------------------------------------------------------
// NOLINTBEGIN(misc-no-recursion): a struct that contains itself is described once.

class type_describer;

/// Collects the fields that a struct's `inspect` lists.
class field_collector : public fields::inspector<field_collector> {
public:
  static constexpr bool is_loading = false;
  static constexpr bool reads_state = true;
  static constexpr bool writes_state = false;

  struct listed_field {
    const void* address;
    std::size_t size;
    std::string layout;
  };

  explicit field_collector(type_describer& owner) : describer(owner) {
    // nop
  }

  using inspector::field;
  template <class T>
  auto field(std::string_view name, T& value) {
    names[std::addressof(value)] = name;
    return inspector::field(name, value);
  }

  // An `inspect` that writes bytes itself can't be described.
  bool number(std::uint64_t&) const noexcept {
    return false;
  }
  bool raw(char*, std::size_t) const noexcept {
    return false;
  }
  bool text(std::string&) const noexcept {
    return false;
  }
  std::size_t position() const noexcept {
    return listed.size();
  }

  std::size_t depth = 0;
  type_describer& describer;
  std::vector<listed_field> listed;
  std::map<const void*, std::string> names;
};

template <class T>
struct has_describable_inspect
  : std::conjunction<std::is_default_constructible<T>, fields::lists_fields<field_collector, T>> {};

class type_describer {
public:
  template <class T>
  static type_description describe() {
    type_describer self;
    self.out_.tag = fields::tag_of<T>();
    self.out_.short_layout = fields::layout_of<T>();
    self.out_.layout = self.layout<T>();
    return std::move(self.out_);
  }

  template <class T>
  std::string layout() {
    using std::to_string;
    if constexpr (fields::has_codec<T>) {
      return layout<fields::stored_as<T>>();
    } else if constexpr (fields::is_formatted_text<T>) {
      if (out_.find_layout == nullptr)
        out_.find_layout = T::format::find_layout;
      return T::format::layout();
    } else if constexpr (std::is_enum_v<T>) {
      using number = std::underlying_type_t<T>;
      constexpr std::size_t tried = std::is_same_v<number, bool> ? 2 : 128;
      return layout<number>() + enumerators<T>(std::make_index_sequence<tried>{});
    } else if constexpr (std::is_arithmetic_v<T>) {
      return fields::layout_of<T>() + to_string(sizeof(T) * CHAR_BIT);
    } else if constexpr (std::is_same_v<T, std::string>) {
      return "s";
    } else if constexpr (std::is_same_v<T, blob>) {
      return "s{" + std::string{fields::blob_detail} + '}';
    } else if constexpr (std::is_same_v<T, timestamp>) {
      return layout<typename T::rep>() + '{' + std::string{fields::timestamp_detail} + '}';
    } else if constexpr (fields::is_duration<T>::value || fields::is_system_time<T>::value) {
      return layout<typename T::rep>() + (fields::is_duration<T>::value ? "{" : "{@")
             + to_string(T::period::num) + '/' + to_string(T::period::den) + '}';
    } else if constexpr (fields::is_optional<T>::value) {
      return "O(" + layout<std::remove_const_t<typename T::value_type>>() + ')';
    } else if constexpr (fields::is_variant<T>::value) {
      return 'V' + alternatives(static_cast<const T*>(nullptr));
    } else if constexpr (fields::is_tuple<T>::value) {
      return 'T' + members<T>({}, {}, std::make_index_sequence<std::tuple_size_v<T>>{});
    } else if constexpr (fields::is_container<T>::value && !fields::has_schema<T>::value) {
      static_assert(!recurses_without_struct<T>(),
                    "quorate: a container can only contain itself through a struct. Specialize "
                    "quorate::codec, or include quorate/nlohmann_json.hpp for nlohmann::json.");
      if (const char* lost = unstored_part_of<T>())
        out_.incomplete_containers.emplace(unqualified_name_of<T>(), lost);
      return 'L' + to_string((is_map<T> ? 1 : 0) + (is_unordered<T> ? 2 : 0)) + '('
             + layout<typename T::value_type>() + ')';
    } else if constexpr (std::disjunction_v<fields::has_schema<T>, has_describable_inspect<T>>) {
      return struct_layout<T>();
    } else {
      return "?";
    }
  }

private:
  /// Joins `name:layout` pairs.
  class member_list {
  public:
    void add(std::string_view name, const std::string& layout, std::string_view renames) {
      text_ += text_.empty() ? "" : ",";
      if (!name.empty())
        text_ += former_names(renames, name) + escape_member_name(name) + ':';
      text_ += layout;
    }
    std::string text() const {
      return '(' + text_ + ')';
    }

  private:
    std::string text_;
  };

  /// The address identifies `T`.
  template <class T>
  static inline char identity = 0;

  template <class T>
  static constexpr std::string_view
    renames_in = fields::renames_of<typename fields::source_of<T>::type>;

  template <class Enum, std::size_t... Number>
  static std::string enumerators(std::index_sequence<Number...>) {
    constexpr std::string_view names[]{enumerator_name<Enum, Number>...};
    member_list out;
    for (std::size_t number = 0; number < sizeof...(Number); ++number)
      if (!names[number].empty())
        out.add(names[number], '=' + std::to_string(number), renames_in<Enum>);
    return out.text();
  }

  /// Returns the name of an alternative, or of a tuple's member.
  template <class T>
  static std::string_view name_of() {
    if constexpr (fields::has_named_codec<T>) {
      static const auto* const name = new std::string{codec<T>::name()};
      return *name;
    } else if constexpr (fields::has_codec<T>) {
      return fields::is_named<T>() ? name_of<fields::stored_as<T>>() : unqualified_name_of<T>();
    } else if constexpr (fields::has_schema<T>::value) {
      return T::quorate_schema().name;
    } else if constexpr (std::is_enum_v<T> || fields::lists_fields<fields::writer, T>::value) {
      return unqualified_name_of<T>();
    } else {
      return {};
    }
  }

  /// `arguments` and `renames` are those of a struct with a `QUORATE_SCHEMA`, or empty.
  template <class Tuple, std::size_t... Index>
  std::string members(std::string_view arguments, std::string_view renames,
                      std::index_sequence<Index...>) {
    member_list out;
    [[maybe_unused]] const auto add = [&](std::string_view name, const std::string& member,
                                          std::string_view renames_of_type) {
      const auto start = arguments.find_first_not_of(", ", arguments.find(','));
      if (start == arguments.npos)
        return out.add(name, member, renames_of_type);
      arguments.remove_prefix(start);
      out.add(arguments.substr(0, arguments.find_first_of(", :(")), member, renames);
    };
    (add(name_of<std::decay_t<std::tuple_element_t<Index, Tuple>>>(),
         layout<std::decay_t<std::tuple_element_t<Index, Tuple>>>(),
         renames_in<std::decay_t<std::tuple_element_t<Index, Tuple>>>),
     ...);
    return out.text();
  }

  template <class... Ts>
  std::string alternatives(const std::variant<Ts...>*) {
    return members<std::tuple<Ts...>>({}, {}, std::index_sequence_for<Ts...>{});
  }

  template <class T>
  std::string struct_layout() {
    const auto outer = std::find(enclosing_.rbegin(), enclosing_.rend(), &identity<T>);
    if (outer != enclosing_.rend())
      return '^' + std::to_string(outer - enclosing_.rbegin());
    const auto [known, is_new] = default_indexes_.emplace(&identity<T>, out_.defaults.size());
    const auto index = '{' + std::to_string(known->second) + '}';
    if (is_new) {
      out_.defaults.emplace_back(encode_default<T>);
      out_.structs.push_back({name_of<T>(), fields::required_fields_of<T>});
    }
    enclosing_.push_back(&identity<T>);
    std::string out;
    if constexpr (fields::has_schema<T>::value) {
      using listed = decltype(std::declval<T&>().quorate_fields());
      constexpr std::make_index_sequence<std::tuple_size_v<listed>> each{};
      constexpr auto schema = T::quorate_schema();
      if (is_new && has_unlisted_member<T>(static_cast<const listed*>(nullptr)))
        out_.incomplete_schemas.emplace_back(schema.name);
      out = 'S' + std::to_string(schema.version) + index
            + members<listed>(schema.arguments, renames_in<T>, each);
    } else {
      T object{};
      field_collector found{*this};
      const bool is_described = fields::is_done(inspect(found, object));
      member_extents listed;
      for (const auto& field : found.listed)
        listed.add(std::addressof(object), field.address, field.size);
      if (is_new && is_described && has_unlisted_data<T>(std::move(listed)))
        out_.incomplete_schemas.emplace_back(name_of<T>());
      out = is_described
              ? 'S' + index
                  + inspected_members(found, std::addressof(object), sizeof(T), renames_in<T>)
              : "?";
    }
    enclosing_.pop_back();
    return out;
  }

  /// Names a field without a name after its position in memory, which reveals a reordered list.
  static std::string inspected_members(field_collector& found, const void* object, std::size_t size,
                                       std::string_view renames) {
    const std::less<> precedes;
    const void* end = static_cast<const char*>(object) + size;
    const auto is_member = [&](const void* x) { return !precedes(x, object) && precedes(x, end); };
    member_list out;
    for (const auto& field : found.listed) {
      auto name = found.names[field.address];
      std::size_t position = 0;
      for (const auto& other : found.listed)
        position += is_member(other.address) && precedes(other.address, field.address) ? 1U : 0U;
      if (name.empty() && is_member(field.address))
        name = std::to_string(position);
      out.add(name, field.layout, renames);
    }
    return out.text();
  }

  template <class T>
  static std::string encode_default() {
    std::string out;
    if constexpr (std::is_default_constructible_v<T>)
      if (!fields::write(T(), out, fields::durable_bytes_max))
        out.clear();
    return out;
  }

  type_description out_;
  std::vector<const char*> enclosing_;
  std::map<const char*, std::size_t> default_indexes_;
};

template <class T>
bool visit(field_collector& f, T& value) {
  auto layout = f.describer.template layout<std::remove_const_t<T>>();
  f.listed.push_back({std::addressof(value), sizeof value, std::move(layout)});
  return true;
}

// NOLINTEND(misc-no-recursion)

/// Returns the description of `T`, which is never destroyed. That of `void` is empty.
template <class T>
const type_description& description_of() {
  static const auto* const out = [] {
    if constexpr (std::is_void_v<T>)
      return new type_description{};
    else
      return new type_description{type_describer::describe<T>()};
  }();
  return *out;
}

} // namespace quorate::detail
