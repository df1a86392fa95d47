// Executes the requests of `entity_database` in memory, for simulations. A copy is a dump.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/client/durable/database/entity_database.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::durable {

/// The rows of one set.
class memory_tables {
public:
  database_reply execute(const database_request& request, std::uint64_t now_ms);

  /// Returns the current rows by key, including tombstones.
  const std::map<std::string, state_row>& rows() const noexcept {
    return rows_;
  }

private:
  struct superseded_row {
    state_row row;
    revision superseded_by{};
    std::uint64_t superseded_ms = 0;
  };

  database_reply run(const load_request& request) const;
  database_reply run(const export_request& request);
  database_reply run(const binding_query& request) const;
  database_reply run(const bind_request& request);
  void write(const state_row& row);
  void roll_back(revision target);

  std::uint64_t now_ms_ = 0;
  std::optional<set_binding> binding_;
  std::uint64_t used_ms_ = 0;
  export_marks marks_;
  std::map<std::string, state_row> rows_;
  std::vector<superseded_row> superseded_; ///< The oldest first.
};

} // namespace quorate::durable
