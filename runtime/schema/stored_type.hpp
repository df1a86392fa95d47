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
#include "runtime/schema/protobuf_checks.hpp"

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

/// Returns the `malformed` error for a value whose `found.hidden_alternative` is set.
error hidden_alternative_error(std::string_view value, const protobuf::findings& found);

/// Errors: `invalid_argument`, if the type has data that is neither stored nor declared as such.
result<void> check_complete(const detail::type_description& type);

/// Returns the layout to record after a host has joined with `type`. `recorded` is the set's
/// current record, that of release 0.4.0, or empty. Errors: `invalid_argument`.
result<layout> record_of(const detail::type_description& type, std::string_view recorded);

/// The type of a caller or sender, after `stored_type::check_peer`.
struct peer_type {
  bool is_stored_unchanged = true;
  /// With the set's defaults. Empty if the peer has the layout of this process.
  std::optional<layout> fields{};
  /// The record with the peer's fields, as this process sees it. Set only for protobuf messages.
  std::optional<layout> extended_record{};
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
  /// Returns the local layout with its defaults, for other processes.
  const std::string& layout_text() const noexcept {
    return layout_text_;
  }
  /// Returns that text or, if it is long, its reference.
  const std::string& compact_layout() const noexcept {
    return compact_layout_;
  }
  /// Returns the set's record, with the integer widths and the default indexes of this process.
  const layout& recorded_layout() const noexcept {
    return recorded_;
  }
  /// Returns whether local values are stored unchanged.
  bool is_original() const noexcept {
    return is_original_;
  }
  /// Returns whether a stored or local value has this name and version.
  bool matches(std::string_view bytes) const noexcept;
  bool is_framed(std::string_view stored) const noexcept;
  const std::string& framed_tag() const noexcept {
    return framed_tag_;
  }

  /// Converts a stored value to a local value. Returns empty bytes if the two are the same.
  result<plain_value> read(std::string_view stored) const;
  /// Like `read`, but fails if a field that this process lacks doesn't have its default.
  result<plain_value> read_message(std::string_view stored) const;
  /// Converts a local value to a stored value, and keeps the unknown fields of the stored value
  /// `previous` as `to_framed_preserving` does. Errors: also `value_too_large`.
  result<std::string> write(std::string local, std::string_view previous = {}) const;
  bool has_protobuf() const noexcept {
    return has_protobuf_;
  }
  /// Inspects the protobuf messages within a stored value.
  protobuf::findings inspect(std::string_view stored) const;

  /// Checks the layout of a caller or sender, which is a reference only if it is `compact_layout`.
  /// An empty layout stands for stored values.
  result<peer_type> check_peer(std::string_view peer_layout) const;
  /// Converts a plain or framed message to the stored form. Fails for a field of a oneof that this
  /// process lacks, which a handler could copy into its state. Errors: also `value_too_large`.
  result<shared_bytes> from_sender(shared_bytes value, const peer_type& sender) const;
  /// Likewise for a local message.
  result<shared_bytes> from_local(shared_bytes value) const {
    return from_sender(std::move(value), peer_type{is_original_});
  }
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
  field_defaults recorded_defaults_;
  std::string layout_text_;
  std::string compact_layout_;
  bool has_protobuf_ = false;
  bool is_original_ = true;
  bool is_always_canonical_ = true;
};

/// A type of which no set has a record, such as that of a job, and the record of its defaults.
struct defaulted_type {
  stored_type type;
  std::string record;
};

/// Gives the fields their first defaults in `record`, and adds the other fields to the record.
/// Ignores a record that conflicts with the type.
defaulted_type with_first_defaults(const detail::type_description& type, std::string record);

} // namespace quorate::durable
