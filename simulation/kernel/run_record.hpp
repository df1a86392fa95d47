// The record of one run. It lives in memory that the child shares with its parent, so it survives
// any death of the child.
//
// Thread safety: the child's running thread writes. Until the child is dead, the parent reads only
// `progress`.
#pragma once

#include "quorate/testing/simulation.hpp"
#include "simulation/kernel/time.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::simulated {

using testing::failure_kind;

/// A string without pointers. Longer text is truncated.
template <std::size_t Capacity>
class inline_text {
public:
  void assign(std::string_view text) {
    size_ = text.copy(bytes_.data(), Capacity);
  }
  std::string str() const {
    return {bytes_.data(), std::min(size_, Capacity)};
  }

private:
  std::array<char, Capacity> bytes_{};
  std::size_t size_ = 0;
};

/// Keeps the latest lines of one kind.
struct timeline_ring {
  struct line {
    std::uint64_t sequence = 0;
    inline_text<240> text;
  };
  std::array<line, 500> lines{};
  std::uint64_t count = 0;
};

struct incident_record {
  std::uint64_t count = 0;
  inline_text<240> first;
};

struct run_record {
  std::atomic<std::uint64_t> progress{0}; ///< Increases whenever virtual time advances.
  nanos now{};
  inline_text<64> running_process;
  std::uint64_t fingerprint = 0;
  /// The fingerprint at the end of each virtual second. The last element covers all later time.
  std::array<std::uint64_t, 4'096> checkpoints{};
  std::size_t faults_due = 0; ///< The number of the last random fault whose time has come.
  std::uint64_t faults_injected = 0;
  std::uint64_t exits = 0; ///< Exits that neither a fault nor the scenario requested.
  incident_record dead_letters;
  incident_record handler_exceptions;
  timeline_ring events;
  timeline_ring notes; ///< Separate, so that a flood of notes doesn't displace the faults.
  bool is_finished = false;
  std::optional<failure_kind> failure;
  inline_text<8'192> reason;
  std::array<void*, 40> frames{}; ///< The return addresses of the failing thread, and then nulls.

  void add_to_fingerprint(std::uint64_t value);
  void add_event(std::string_view text);
  void add_note(std::string_view text);
  /// Adds an event that the replay check ignores, because its text may contain an address.
  void add_remark(std::string_view text);
  /// Likewise a note, so that a seed has the same fingerprint with and without such notes.
  void add_unchecked_note(std::string_view text);
  /// Returns events and notes in order, each with its time.
  std::vector<std::string> timeline() const;

  void capture_backtrace();
  /// These two exit the child.
  [[noreturn]] void finish();
  [[noreturn]] void fail(failure_kind kind, std::string_view message);

private:
  void add_checked_line(timeline_ring& ring, std::string_view text);
  void add_line(timeline_ring& ring, std::string_view text);
};

} // namespace quorate::simulated
