// The codec that docs/types.md shows.
#pragma once

#include <boost/uuid/string_generator.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <quorate/codec.hpp>

template <>
struct quorate::codec<boost::uuids::uuid> {
  using stored = std::string;

  static stored encode(const boost::uuids::uuid& id) {
    return boost::uuids::to_string(id);
  }
  static boost::uuids::uuid decode(const stored& text) {
    return boost::uuids::string_generator{}(text); // Throws for other text.
  }
};
