#include "runtime/jobs/keys.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/own_keys.hpp"
#include "runtime/work/keys.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace quorate::jobs {

namespace {

constexpr std::size_t shard_digits = 4;

std::string folder_of(std::uint32_t shard) {
  auto text = std::to_string(shard);
  return std::string(shard_digits - std::min(shard_digits, text.size()), '0') + text + '/';
}

/// Takes the number and the blank behind it from the front.
template <class Number>
bool take(std::string_view& text, Number& to) {
  const auto* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, to);
  if (read.ec != std::errc{} || read.ptr == end || *read.ptr != ' ')
    return false;
  text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()) + 1);
  return true;
}

} // namespace

queue_keys::queue_keys(std::string_view queue)
  : jobs_(std::string{kv::job_keys} + work::escaped(queue) + '/'),
    claims_(std::string{kv::own_keys} + "claims/" + work::escaped(queue) + '/') {
  // nop
}

kv::key_range queue_keys::all_in(std::uint32_t shard) const {
  return kv::prefixed(jobs_ + folder_of(shard));
}

std::string queue_keys::waiting(std::uint32_t shard, std::string_view name) const {
  return jobs_ + folder_of(shard) + "waiting/" + work::escaped(name);
}

std::string queue_keys::timer(std::uint32_t shard, std::string_view name) const {
  return jobs_ + folder_of(shard) + "timer/" + work::escaped(name);
}

kv::key_range queue_keys::claims_in(std::uint32_t shard) const {
  return kv::prefixed(claims_ + folder_of(shard));
}

std::string queue_keys::claim(std::uint32_t shard, std::string_view name) const {
  return claims_ + folder_of(shard) + work::escaped(name);
}

/// The numbers of shards come before words.
kv::key_range queue_keys::all() const {
  return {jobs_ + '0', jobs_ + ':'};
}

kv::key_range queue_keys::claims() const {
  return {claims_ + '0', claims_ + ':'};
}

std::array<kv::key_range, 2> queue_keys::folders() const {
  return {kv::prefixed(jobs_), kv::prefixed(claims_)};
}

kv::key_range queue_keys::all_done() const {
  return kv::prefixed(jobs_ + "done/");
}

kv::key_range queue_keys::all_failed() const {
  return kv::prefixed(jobs_ + "failed/");
}

kv::key_range queue_keys::busy() const {
  return kv::prefixed(claims_ + "busy/");
}

std::string queue_keys::busy(std::string_view process) const {
  return claims_ + "busy/" + work::escaped(process);
}

std::string queue_keys::done(std::string_view name) const {
  return jobs_ + "done/" + work::escaped(name);
}

std::string queue_keys::failed(std::string_view name) const {
  return jobs_ + "failed/" + work::escaped(name);
}

std::optional<std::string> queue_keys::name_in(std::string_view key) {
  return work::unescaped(key.substr(key.rfind('/') + 1));
}

bool queue_keys::is_timer(std::string_view key) {
  constexpr std::string_view of_timers = "/timer/";
  const auto folder = key.substr(0, key.rfind('/') + 1);
  return folder.size() > of_timers.size()
         && folder.substr(folder.size() - of_timers.size()) == of_timers;
}

std::string shards_of(std::string_view queue) {
  return "queue/" + std::string{queue};
}

std::string to_text(const job_record& x) {
  return std::to_string(x.priority) + ' ' + std::to_string(x.attempts) + ' '
         + std::to_string(x.due_ms) + ' ' + x.value;
}

std::optional<job_record> read_job(std::string_view text) {
  job_record out;
  if (!take(text, out.priority) || !take(text, out.attempts) || !take(text, out.due_ms))
    return std::nullopt;
  out.value = text;
  return out;
}

std::string to_text(const timer_record& x) {
  return std::to_string(x.due_ms) + ' ' + x.rule + '\n' + std::to_string(x.priority) + ' '
         + x.value;
}

std::optional<timer_record> read_timer(std::string_view text) {
  timer_record out;
  const auto line = text.find('\n');
  if (line == std::string_view::npos)
    return std::nullopt;
  auto rest = text.substr(line + 1);
  auto first = text.substr(0, line);
  if (!take(first, out.due_ms) || !take(rest, out.priority))
    return std::nullopt;
  out.rule = first;
  out.value = rest;
  return out;
}

std::string job_of_turn(std::string_view timer, std::uint64_t due_ms) {
  return std::string{timer} + '@' + std::to_string(due_ms);
}

} // namespace quorate::jobs
