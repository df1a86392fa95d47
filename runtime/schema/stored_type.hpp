// Reads and writes the values of one type and version, for which releases may have different
// fields.
//
// A value is stored plain if it has the fields with which the version was first used, and else
// framed (conversion.hpp). Its tag shows which. Release 0.4.0 reads only plain values.
//
// Thread safety: immutable.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/durable/description.hpp"
#include "quorate/result.hpp"
#include "runtime/schema/conversion.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// The parts of a value from `fields::write_tagged`, or of a stored value.
struct tagged_value {
  std::string type; ///< Empty for a reply without a schema, and for an invalid tag.
  std::uint64_t version = 0;
  bool is_framed = false;
  std::string_view fields;
};

tagged_value split_tag(std::string_view bytes);
/// Returns a text such as `'account' version 2`.
std::string describe_tag(std::string_view bytes);

/// Returns the layout to record after a host has joined with `type`. `recorded` is the set's
/// current record, that of release 0.4.0, or empty. Errors: `invalid_argument`.
result<layout> record_of(const detail::type_description& type, std::string_view recorded);

/// The type of a caller or sender, after `stored_type::check_peer`.
struct peer_type {
  bool is_stored_unchanged = true;
  std::optional<layout> fields{}; ///< Empty if the peer has the layout of this process.
};

/// A *local* value is what `fields::write_tagged` produces for the type in this process. All errors
/// are `malformed` unless stated otherwise.
class stored_type {
public:
  /// A type of a process that doesn't know the set's record. `type` must outlive this object.
  explicit stored_type(const detail::type_description& type);
  stored_type(const detail::type_description& type, layout recorded);

  const detail::type_description& description() const noexcept {
    return *description_;
  }
  const layout& local_layout() const noexcept {
    return local_;
  }
  /// Returns whether local values are stored unchanged.
  bool is_original() const noexcept {
    return is_original_;
  }
  /// Returns whether a stored or local value has this name and version.
  bool matches(std::string_view bytes) const noexcept;
  bool is_framed(std::string_view stored) const noexcept;

  /// Converts a stored value to a local value. Returns empty bytes if the two are the same.
  result<plain_value> read(std::string_view stored) const;
  /// Converts a local value to a stored value, and keeps the unknown fields of the stored value
  /// `previous` as `to_framed_preserving` does. Errors: also `value_too_large`.
  result<std::string> write(std::string local, std::string_view previous = {},
                            const field_defaults& recorded = {}) const;
  /// Returns this process's part of the `recorded` defaults.
  field_defaults defaults() const {
    return field_defaults_of(local_, description_->defaults);
  }

  /// Checks the layout of a caller or sender. Errors: those of `merge_layout`.
  result<peer_type> check_peer(std::string_view peer_layout) const;
  /// Converts a value from the sender's layout to the stored form. An empty layout stands for a
  /// stored value. Errors: also `value_too_large`.
  result<shared_bytes> from_sender(shared_bytes value, std::string_view sender_layout) const;
  /// Returns a stored value in the framed form, or with only the original fields in the plain form.
  result<std::string> as_framed(std::string_view stored) const;
  result<std::string> as_original(std::string_view stored) const;

  /// Returns the same bytes for equal local values.
  std::string canonical(std::string local) const;

  /// Applies the local value `changed` to `original`, a local value of the later version `newer`.
  /// Returns nothing unless `newer` only appends fields to this version.
  std::optional<result<std::string>> write_into(const stored_type& newer, std::string_view original,
                                                std::string_view changed) const;

private:
  result<std::string> with_framed_tag(const std::optional<std::string>& fields) const;
  error unreadable() const;

  const detail::type_description* description_;
  std::string framed_tag_;
  layout local_;
  layout recorded_;
  layout original_;
  bool is_original_ = true;
  bool is_always_canonical_ = true;
};

} // namespace quorate::durable
