// The inspectors that a user's `inspect` function receives. They support both CAF versions.
#pragma once

#include <quorate/entities/field_kinds.hpp>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate::fields {

class writer;

/// Returns whether a user's `inspect` succeeded. Its result is a bool or, with CAF 0.17, an error
/// that is empty on success.
template <class Result>
bool is_done(const Result& x) {
  if constexpr (std::is_same_v<Result, bool>)
    return x;
  else
    return !x;
}

// NOLINTBEGIN(misc-no-recursion): up to `depth_max`.
/// Writes or reads a value (fields.hpp).
template <class Inspector, class T>
bool visit(Inspector& f, T& object);

/// The interface that `inspect` functions use, in the syntax of CAF 0.17 and of CAF 1.x.
template <class Self>
class inspector {
public:
  using result_type = bool;

  template <class... Ts>
  bool operator()(Ts&&... fields) {
    return (visit_listed(fields) && ...);
  }

  struct object_fields {
    object_fields pretty_name(std::string_view) const {
      return *this;
    }
    template <class... Fields>
    bool fields(Fields&&... each) const {
      return (each(*self) && ...);
    }
    Self* self;
  };
  template <class T>
  object_fields object(T&) {
    return {self()};
  }

  template <class T, class Holds>
  struct named_field {
    bool operator()(Self& f) const {
      return visit(f, *value)
             && (!Self::is_loading || holds(*value) || f.refuse("A field violates its invariant."));
    }
    /// Ignores the fallback, because all fields are always sent.
    template <class Default>
    named_field fallback(Default&&) const {
      return *this;
    }
    template <class Condition>
    named_field<T, Condition> invariant(Condition condition) const {
      return {value, std::move(condition)};
    }
    T* value;
    Holds holds;
  };
  struct always {
    template <class T>
    bool operator()(const T&) const {
      return true;
    }
  };
  template <class T>
  named_field<T, always> field(std::string_view, T& value) {
    return {&value, {}};
  }

  template <class Get, class Set>
  auto field(std::string_view, Get get, Set set) {
    return [get = std::move(get), set = std::move(set)](Self& f) {
      auto value = std::decay_t<decltype(get())>(get());
      if (!visit(f, value))
        return false;
      if constexpr (!Self::is_loading)
        return static_cast<void>(set), true; // Clang would report the unused capture.
      else if constexpr (std::is_same_v<decltype(set(std::move(value))), bool>)
        return set(std::move(value)) || f.refuse("A setter has refused its value.");
      else
        return set(std::move(value)), true;
    };
  }

  template <class T>
  bool apply(T& x) {
    return visit(*self(), x);
  }
  constexpr bool has_human_readable_format() const noexcept {
    return false;
  }

  /// Records why a value is invalid, and returns false.
  bool refuse(std::string_view reason) const {
    if (refusal != nullptr)
      *refusal = reason.empty() ? "A codec has refused its value." : reason;
    return false;
  }
  /// Runs the service's code, whose exceptions must not reach the library's threads.
  template <class Function>
  bool refuse_exceptions(Function function) const {
#ifdef __cpp_exceptions
    try {
      return function();
    } catch (const std::exception& thrown) {
      return refuse(thrown.what());
    }
#else
    return function();
#endif
  }

  std::string* refusal = nullptr; ///< Receives the reason of `refuse`.

private:
  template <class Callback>
  bool run_callback(Callback& callback) const {
    return refuse_exceptions([&] {
      if constexpr (std::is_void_v<decltype(callback.fun())>)
        return callback.fun(), true;
      else
        return is_done(callback.fun()) || refuse("A callback of inspect has refused its value.");
    });
  }
  Self* self() {
    return static_cast<Self*>(this);
  }
  template <class T>
  bool visit_listed(T& x) {
    using type = std::remove_const_t<T>;
    if constexpr ((is_load_callback<type>::value && Self::is_loading)
                  || (is_save_callback<type>::value && std::is_same_v<Self, writer>))
      return run_callback(const_cast<type&>(x));
    else if constexpr (is_annotation<type>::value)
      return true;
    else
      return visit(*self(), x);
  }
};

// NOLINTEND(misc-no-recursion)

/// Appends encoded values to a string.
class writer : public inspector<writer> {
public:
  static constexpr bool is_loading = false;
  static constexpr bool reads_state = true;
  static constexpr bool writes_state = false;

  /// Fails when `out` would exceed `bytes_max` bytes.
  writer(std::string& out, std::size_t bytes_max) : out_(out), bytes_max_(bytes_max) {
    // nop
  }

  bool number(std::uint64_t& x) {
    auto rest = x;
    for (; rest >= 0x80; rest >>= 7)
      out_ += static_cast<char>(0x80 | (rest & 0x7f));
    out_ += static_cast<char>(rest);
    return out_.size() <= bytes_max_;
  }
  bool raw(char* bytes, std::size_t size) {
    if (out_.size() + size > bytes_max_)
      return false;
    out_.append(bytes, size);
    return true;
  }
  bool text(std::string& x) {
    std::uint64_t size = x.size();
    return number(size) && raw(x.data(), x.size());
  }
  /// Returns the size of the output so far.
  std::size_t position() const noexcept {
    return out_.size();
  }
  std::size_t depth = 0;

private:
  std::string& out_;
  const std::size_t bytes_max_;
};

/// Decodes the output of `writer`, and rejects any other input.
class reader : public inspector<reader> {
public:
  static constexpr bool is_loading = true;
  static constexpr bool reads_state = false;
  static constexpr bool writes_state = true;

  explicit reader(std::string_view in) : input_(in), size_(in.size()) {
    // nop
  }

  bool number(std::uint64_t& value) {
    value = 0;
    for (int shift = 0; shift < 64 && !input_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(input_.front());
      input_.remove_prefix(1);
      if (shift == 63 && byte > 1)
        return false; // The value exceeds 64 bits.
      value |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80)
        return byte != 0 || shift == 0; // Only the shortest encoding is valid.
    }
    return false;
  }
  bool raw(char* bytes, std::size_t size) {
    if (size > input_.size())
      return false;
    std::memcpy(bytes, input_.data(), size);
    input_.remove_prefix(size);
    return true;
  }
  bool text(std::string& x) {
    std::uint64_t size = 0;
    if (!number(size) || size > input_.size())
      return false;
    x.assign(input_.data(), static_cast<std::size_t>(size));
    input_.remove_prefix(static_cast<std::size_t>(size));
    return true;
  }
  std::size_t position() const noexcept {
    return size_ - input_.size();
  }
  std::size_t left() const noexcept {
    return input_.size();
  }
  /// Returns whether `count` more objects of `size` bytes fit into `memory_left`, and counts them.
  bool allocate(std::size_t count, std::size_t size) noexcept {
    if (!memory_left)
      return true;
    lacks_memory = lacks_memory || (size != 0 && count > *memory_left / size);
    *memory_left -= lacks_memory ? 0 : count * size;
    return !lacks_memory;
  }
  std::size_t depth = 0;
  std::optional<std::size_t> memory_left; ///< Empty: unlimited.
  bool lacks_memory = false;

private:
  std::string_view input_;
  const std::size_t size_;
};

} // namespace quorate::fields
