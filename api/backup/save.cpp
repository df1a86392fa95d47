// From a replica's image to a file.
#include "quorate/backup.hpp"
#include "api/answers.hpp"
#include "api/backup/backup_file.hpp"
#include "api/backup/etcd_snapshot.hpp"
#include "api/backup/output_file.hpp"
#include "api/facade.hpp"
#include "api/process/seed.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <filesystem>
#include <future>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::backup {

namespace {

/// Parts under way: so a long way costs little.
constexpr std::size_t ahead_max = 4;
/// The image isn't ready yet: between two questions.
constexpr std::chrono::milliseconds pause_min{5};
constexpr std::chrono::milliseconds pause_max{250};
/// A replica may die on the way, or be somebody else's for a while.
constexpr int tries_max = 3;
/// So long a replica may take to hear that its image isn't needed any more.
constexpr std::chrono::seconds release_max{1};

using clock = std::chrono::steady_clock;

/// Of the whole call; the maximum if there is none.
clock::time_point end_of(const save_options& how) {
  return how.at_most.count() > 0 ? clock::now() + countable(how.at_most) : clock::time_point::max();
}

error out_of_time(const save_options& how) {
  return make_error(errc::deadline_exceeded, "The backup didn't finish within its timeout of "
                                               + std::to_string(how.at_most.count()) + " ms.");
}

/// The image of one replica, part by part.
class image_reader {
public:
  image_reader(client from, const save_options& how, clock::time_point end)
    : from_(std::move(from)),
      how_(how),
      end_(end) {
    next_.id = kv::image_id{api::draw_seed() | 1};
    next_.node = how.node;
  }
  image_reader(const image_reader&) = delete;
  image_reader& operator=(const image_reader&) = delete;
  ~image_reader() {
    next_.offset = UINT64_MAX; // It needn't be kept any more.
    const auto answer = request_part();
    if (has_begun_) // Else a client that goes now would take the question with it.
      answer.wait_for(release_max);
  }

  /// The first part, with what is known of the whole; waits until there is an image.
  result<kv::image_part> begin() {
    for (auto pause = pause_min;; pause = std::min(2 * pause, pause_max)) {
      auto first = answer_of(request_part());
      if (!first)
        return first;
      has_begun_ = true;
      next_.node = first->node;
      if (first->image_bytes == 0) {
        std::this_thread::sleep_for(pause);
        continue;
      }
      if (!first->facts || first->content.empty() || first->content.size() > part_bytes_max)
        return unexpected_answer();
      bytes_ = first->image_bytes;
      part_bytes_ = first->content.size();
      next_.offset = expected_ = part_bytes_;
      return first;
    }
  }

  /// Nothing is left if it has no content.
  result<kv::image_part> next() {
    while (ahead_.size() < ahead_max && next_.offset < bytes_) {
      ahead_.push_back(request_part());
      next_.offset += part_bytes_;
    }
    if (ahead_.empty())
      return kv::image_part{};
    auto out = answer_of(std::move(ahead_.front()));
    ahead_.pop_front();
    if (!out)
      return out;
    const auto size = std::min<std::uint64_t>(part_bytes_, bytes_ - expected_);
    if (out->content.size() != size || out->image_bytes != bytes_)
      return unexpected_answer();
    expected_ += size;
    return out;
  }

  /// A replica has answered.
  bool has_begun() const noexcept {
    return has_begun_;
  }

private:
  result<kv::image_part> answer_of(std::future<result<kv::image_part>> question) const {
    if (end_ != clock::time_point::max() && question.wait_until(end_) != std::future_status::ready)
      return out_of_time(how_);
    return question.get();
  }

  std::future<result<kv::image_part>> request_part() {
    return api::call_async<kv::image_part>([this](auto done) {
      client::state::handle_of(from_).submit(
        kv::store_request{next_},
        [done](client_side::client_reply x) { done(api::reply_in<kv::image_part>(std::move(x))); });
    });
  }

  client from_;
  const save_options& how_;
  const clock::time_point end_;
  kv::image_request next_;
  bool has_begun_ = false;
  std::deque<std::future<result<kv::image_part>>> ahead_;
  std::uint64_t bytes_ = 0;
  std::uint64_t part_bytes_ = 0;
  std::uint64_t expected_ = 0; ///< The offset of the part that comes next.
};

std::uint64_t now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

/// Whether another replica, or the same one later, would do better.
bool may_pass(errc why) noexcept {
  return why == errc::deadline_exceeded || why == errc::unreachable || why == errc::no_leader;
}

/// The parts of an image as one. Those of a replica in this process are one already.
class whole_image {
public:
  void add(const kv::image_part& next) {
    const auto bytes = next.content.view();
    if (parts_.empty() || (copy_.empty() && bytes.data() == all_.data() + all_.size())) {
      all_ = {parts_.empty() ? bytes.data() : all_.data(), all_.size() + bytes.size()};
      parts_.push_back(next.content);
      return;
    }
    if (copy_.empty()) {
      copy_.reserve(std::min<std::uint64_t>(next.image_bytes, limits::snapshot_bytes_max));
      copy_ += all_;
    }
    all_ = copy_ += bytes;
  }

  std::string_view view() const noexcept {
    return all_;
  }

private:
  std::vector<shared_bytes> parts_; ///< As long as they lie behind each other.
  std::string copy_;
  std::string_view all_;
};

/// The replica may give its next image while this one is written.
result<contents> save_for_etcd(std::optional<image_reader>& from, result<kv::image_part> part,
                               const sink& to, const save_options& options) {
  file_header about;
  about.is_etcd_snapshot = true;
  about.created_ms = now_ms();
  about.facts = *part->facts;
  whole_image image;
  for (; part && !part->content.empty(); part = from->next())
    image.add(*part);
  from.reset();
  const auto bytes = part ? write_etcd_snapshot(image.view(), about, to, options) : part.error();
  if (!bytes)
    return bytes.error();
  about.image_bytes = *bytes;
  return contents_of(about);
}

/// One attempt. `has_begun`: a replica has answered, so that another one may do better.
result<contents> save_once(const client& from, const sink& to, const save_options& options,
                           clock::time_point end, bool& has_begun) {
  std::optional<image_reader> image{std::in_place, from, options, end};
  auto part = image->begin();
  has_begun = image->has_begun();
  if (!part)
    return part.error();
  if (options.format == file_format::etcd)
    return save_for_etcd(image, std::move(part), to, options);
  file_header about;
  about.created_ms = now_ms();
  about.image_bytes = part->image_bytes;
  about.facts = *part->facts;
  part_writer out;
  auto written = to(out.begin(about));
  for (std::uint64_t done = 0; written && !part->content.empty();) {
    written = to(out.part(part->content.view()));
    done += part->content.size();
    if (options.progress)
      options.progress(done, about.image_bytes);
    part = image->next();
    if (!part)
      return part.error();
  }
  if (written)
    written = to(out.end());
  return written ? result<contents>{contents_of(about)} : written.error();
}

/// The backup that has the name already, if it is whole and has all of this one and more: somebody
/// began later, and was done earlier.
std::optional<contents> newer_one(const std::string& file, const contents& than) {
  const auto is_newer = [&than](const result<contents>& found) {
    return found && found->cluster == than.cluster && found->store > than.store;
  };
  std::error_code problem; // A pipe would be read empty.
  if (!std::filesystem::is_regular_file(file, problem) || is_etcd_snapshot(file)
      || !is_newer(describe(file)))
    return std::nullopt;
  const auto whole = verify(file);
  return is_newer(whole) ? std::optional{*whole} : std::nullopt;
}

result<contents> read_contents(const std::string& file, bool head_only) {
  if (!is_etcd_snapshot(file)) {
    const auto found = read_backup(file, {}, head_only);
    return found ? result<contents>{contents_of(*found)} : found.error();
  }
  restore_options how;
  how.nothing_followed = true; // With the history that would come along.
  how.without_checksum = head_only;
  const auto found = read_etcd_snapshot(file, how);
  return found ? result<contents>{contents_of(found->about)} : found.error();
}

} // namespace

result<contents> save(const client& from, const sink& to, const save_options& options) {
  if (auto may = api::may_wait(); !may)
    return may.error();
  bool has_begun = false;
  return save_once(from, to, options, end_of(options), has_begun);
}

result<contents> save(const client& from, const std::string& file, const save_options& options) {
  if (auto may = api::may_wait(); !may)
    return may.error();
  const auto end = end_of(options);
  for (int tries = 1;; ++tries) {
    output_file to{file};
    bool has_begun = false;
    auto done = save_once(
      from, [&to](std::string_view bytes) { return to.write(bytes); }, options, end, has_begun);
    if (!done) {
      const bool again = tries < tries_max && has_begun && to.can_begin_anew()
                         && may_pass(done.error().code) && clock::now() < end;
      if (again)
        continue;
      return done;
    }
    if (to.can_begin_anew())
      if (auto newer = newer_one(file, *done))
        return *newer;
    if (auto kept = to.finish(); !kept)
      return kept.error();
    if (!to.warning().empty() && options.warning)
      options.warning(to.warning());
    return done;
  }
}

result<contents> describe(const std::string& file) {
  return read_contents(file, true);
}

result<contents> verify(const std::string& file) {
  return read_contents(file, false);
}

} // namespace quorate::backup
