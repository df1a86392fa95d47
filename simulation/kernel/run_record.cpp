#include "simulation/kernel/run_record.hpp"

#include <execinfo.h>
#include <unistd.h>

#include <cstdio>
#include <map>

/// Each address is null unless the program is built for that kind of coverage.
extern "C" {
__attribute__((weak, visibility("default"))) void quorate_gcov_dump() __asm__("__gcov_dump");
__attribute__((weak, visibility("default"))) void quorate_gcov_exit() __asm__("__gcov_exit");
__attribute__((weak, visibility("default"))) int quorate_write_llvm_profile() __asm__(
  "__llvm_profile_write_file");
}

namespace quorate::simulated {

namespace {

/// `_exit` skips the handlers that would do this. GCC links `__gcov_dump` only on request, and
/// `__gcov_exit` covers only the executable.
void write_coverage() {
  if (&quorate_gcov_dump != nullptr)
    quorate_gcov_dump();
  else if (&quorate_gcov_exit != nullptr)
    quorate_gcov_exit();
  if (&quorate_write_llvm_profile != nullptr)
    quorate_write_llvm_profile();
}

} // namespace

void run_record::add_to_fingerprint(std::uint64_t value) {
  constexpr std::uint64_t odd_multiplier = 0x9e3779b97f4a7c15;
  fingerprint = (fingerprint ^ (fingerprint >> 29) ^ value) * odd_multiplier;
  checkpoints[std::min<std::size_t>(now / 1s, checkpoints.size() - 1)] = fingerprint;
}

void run_record::add_event(std::string_view text) {
  add_checked_line(events, text);
}

void run_record::add_note(std::string_view text) {
  add_checked_line(notes, text);
}

void run_record::add_remark(std::string_view text) {
  add_line(events, text);
}

void run_record::add_unchecked_note(std::string_view text) {
  add_line(notes, text);
}

void run_record::add_checked_line(timeline_ring& ring, std::string_view text) {
  for (const unsigned char byte : text)
    add_to_fingerprint(byte);
  add_line(ring, text);
}

void run_record::add_line(timeline_ring& ring, std::string_view text) {
  constexpr std::size_t time_width = 10;
  auto formatted = seconds_text(now);
  formatted.insert(0, time_width - std::min(time_width, formatted.size()), ' ');
  formatted += "  ";
  for (const unsigned char byte : text)
    formatted += byte < ' ' || byte == 0x7f ? '?' : static_cast<char>(byte);
  auto& line = ring.lines[ring.count++ % ring.lines.size()];
  line.sequence = events.count + notes.count;
  line.text.assign(formatted);
}

std::vector<std::string> run_record::timeline() const {
  std::map<std::uint64_t, std::string> ordered;
  for (const auto* ring : {&events, &notes})
    for (const auto& line : ring->lines)
      if (line.sequence != 0)
        ordered[line.sequence] = line.text.str();
  std::vector<std::string> lines;
  if (const auto omitted = events.count + notes.count - ordered.size(); omitted != 0)
    lines.push_back('(' + std::to_string(omitted) + " older lines are omitted)");
  for (auto& entry : ordered)
    lines.push_back(std::move(entry.second));
  return lines;
}

void run_record::capture_backtrace() {
  ::backtrace(frames.data(), static_cast<int>(frames.size()));
}

void run_record::finish() {
  add_to_fingerprint(now.count());
  is_finished = true;
  ::fflush_unlocked(stdout); // A suspended thread may hold the stream's lock.
  write_coverage();
  ::_exit(0);
}

void run_record::fail(failure_kind kind, std::string_view message) {
  failure = kind;
  reason.assign(message);
  finish();
}

} // namespace quorate::simulated
