// Errors are values: what can fail returns a `result`, and no exception leaves the library.
#pragma once

#include <quorate/errc.hpp>
#include <quorate/export.hpp>
#include <quorate/types.hpp>

#include <cstdlib>
#include <iosfwd>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate {

/// What went wrong: a code for programs and a sentence for people.
struct error {
  errc code = errc::none;
  std::string message{}; ///< What was asked, of which node in which state, and what would be legal.
  node_id leader{};      ///< With `not_leader`: who leads, if this node knows.
  std::string leader_address{}; ///< With `not_leader`: where, if this node knows.
  revision at{}; ///< With a client's `precondition_failed`: of the key's value, or 0 if it has
                 ///< none.
};

/// An error with the code's own sentence.
QUORATE_EXPORT error make_error(errc code);

/// An error with a sentence of its own.
QUORATE_EXPORT error make_error(errc code, std::string message);

/// `code_name: message`.
QUORATE_EXPORT std::string to_string(const error& err);

/// Writes `to_string(err)`. A program's own overload takes precedence over this template.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const error& err) {
  return out << to_string(err);
}

/// Prints the error and aborts: reached only by a caller that takes the value of an error, or the
/// error of a value. Throws `std::logic_error` instead in a handler of a durable entity or a job.
[[noreturn]] QUORATE_EXPORT void abort_with(const error& err);

/// A value or an error. Check it first: for an error, `value()`, `*` and `->` abort the process
/// with the error's text. In a handler of a durable entity or a job, they fail only that attempt.
template <class T>
class [[nodiscard]] result {
public:
  result(T value) : content_(std::move(value)) { // NOLINT: a value is a result
    // nop
  }
  result(quorate::error err) : content_(std::move(err)) { // NOLINT: an error is a result
    // nop
  }
  /// Of what becomes an object by itself: text is a `result<std::string>`.
  template <
    class U,
    class = std::enable_if_t<
      std::is_class_v<
        T> && std::is_convertible_v<U, T> && !std::is_convertible_v<U, quorate::error> && !std::is_same_v<std::decay_t<U>, result> && !std::is_same_v<std::decay_t<U>, T>>>
  result(U&& from) : content_(T(std::forward<U>(from))) { // NOLINT: a value is a result
    // nop
  }

  explicit operator bool() const noexcept {
    return content_.index() == 0;
  }
  /// Returns whether this is a value instead of an error.
  bool has_value() const noexcept {
    return content_.index() == 0;
  }
  T& operator*() & {
    return value();
  }
  const T& operator*() const& {
    return value();
  }
  /// The value itself, so that it outlives a result without a name: `for (auto& x : *list())`.
  T operator*() && {
    return std::move(*this).value();
  }
  /// The value, or `other` in place of an error.
  template <class U>
  T value_or(U&& other) const& {
    return *this ? value() : static_cast<T>(std::forward<U>(other));
  }
  template <class U>
  T value_or(U&& other) && {
    return *this ? std::move(*this).value() : static_cast<T>(std::forward<U>(other));
  }
  T* operator->() {
    return &value();
  }
  const T* operator->() const {
    return &value();
  }
  T& value() & {
    require();
    return *std::get_if<0>(&content_);
  }
  const T& value() const& {
    require();
    return *std::get_if<0>(&content_);
  }
  T&& value() && {
    require();
    return std::move(*std::get_if<0>(&content_));
  }
  const quorate::error& error() const {
    if (content_.index() != 1)
      abort_with({});
    return *std::get_if<1>(&content_);
  }

private:
  void require() const;

  std::variant<T, quorate::error> content_;
};

template <class T>
void result<T>::require() const {
  if (content_.index() != 0)
    abort_with(*std::get_if<1>(&content_));
}

/// Success without a value, or an error.
template <>
class [[nodiscard]] result<void> {
public:
  result() = default;
  result(quorate::error err) : error_(std::move(err)) { // NOLINT: an error is a result
    // nop
  }
  explicit operator bool() const noexcept {
    return error_.code == errc::none;
  }
  /// Returns whether this is a success.
  bool has_value() const noexcept {
    return error_.code == errc::none;
  }
  /// Aborts the process with the error's text, unless this is a success.
  void value() const {
    if (!has_value())
      abort_with(error_);
  }
  const quorate::error& error() const noexcept {
    return error_;
  }

private:
  quorate::error error_;
};

} // namespace quorate
