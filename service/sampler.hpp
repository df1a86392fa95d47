// Keeps the latest answer of a slow source. It is asked on a thread of its own, so neither many
// readers nor a slow answer block anybody for long.
#pragma once

#include "platform/mutex.hpp"
#include "platform/task_pool.hpp"

#include <quorate/errc.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace quorate::service {

struct sampler_options {
  /// How often to ask also if nobody reads. 0: only for readers.
  std::chrono::milliseconds period{0};
  /// How long after a request was sent readers wait for its answer.
  std::chrono::milliseconds patience{1'000};
};

/// There is at most one request at a time. Readers that come while it is overdue don't wait, so a
/// source that hangs costs all of them `patience` once.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
template <class T>
class sampler {
public:
  using sample = std::shared_ptr<const result<T>>;
  using clock = std::chrono::steady_clock;

  /// `on_sample` is called with each answer, on the sampler's thread.
  sampler(std::function<result<T>()> source, sampler_options options,
          std::function<void(const result<T>&)> on_sample = {})
    : source_(std::move(source)),
      options_(options),
      on_sample_(std::move(on_sample)) {
    schedule_periodic_request(0);
  }

  sampler(const sampler&) = delete;
  sampler& operator=(const sampler&) = delete;

  /// Returns an answer that is at most so old, or `deadline_exceeded`. Never null.
  sample get(std::chrono::milliseconds age_max) {
    return get(age_max, options_.patience);
  }

  /// Like `get`, with another `sampler_options::patience`.
  sample get(std::chrono::milliseconds age_max, std::chrono::milliseconds patience) {
    platform::mutex_lock guard{mutex_};
    if (newest_ && clock::now() - newest_requested_at_ <= age_max)
      return newest_;
    const auto answers_before = answers_;
    const auto until = start_request() + patience;
    changed_.wait_until(guard, until,
                        [&]() QUORATE_REQUIRES(mutex_) { return answers_ != answers_before; });
    if (answers_ != answers_before)
      return newest_;
    return std::make_shared<const result<T>>(
      make_error(errc::deadline_exceeded, "The node hasn't reported its status in time."));
  }

  /// Returns the newest answer, however old, without waiting. Null if there is none yet.
  sample newest() const {
    const platform::mutex_lock guard{mutex_};
    return newest_;
  }

  /// Like `newest`, but null if the answer is older than `age_max`.
  sample newest(std::chrono::milliseconds age_max) const {
    const platform::mutex_lock guard{mutex_};
    return clock::now() - newest_requested_at_ <= age_max ? newest_ : nullptr;
  }

private:
  /// Returns when the present request has started, which may have been earlier.
  clock::time_point start_request() QUORATE_REQUIRES(mutex_) {
    if (!requested_at_) {
      const auto now = clock::now();
      thread_.run([this, now] { answer_request(now); });
      requested_at_ = now;
    }
    return *requested_at_;
  }

  void answer_request(clock::time_point requested_at) {
    auto answer = std::make_shared<const result<T>>(source_());
    if (on_sample_)
      on_sample_(*answer);
    const platform::mutex_lock guard{mutex_};
    newest_ = std::move(answer);
    newest_requested_at_ = requested_at;
    requested_at_.reset();
    schedule_periodic_request(++answers_);
    changed_.notify_all();
  }

  /// The request is skipped if another answer has followed the first `answers` by then.
  void schedule_periodic_request(std::uint64_t answers) {
    if (options_.period.count() != 0)
      thread_.run_after(options_.period, [this, answers] {
        const platform::mutex_lock guard{mutex_};
        if (answers_ == answers)
          start_request();
      });
  }

  const std::function<result<T>()> source_;
  const sampler_options options_;
  const std::function<void(const result<T>&)> on_sample_;
  mutable platform::mutex mutex_;
  std::condition_variable changed_;
  /// The start of the present request, if there is one.
  std::optional<clock::time_point> requested_at_ QUORATE_GUARDED_BY(mutex_);
  std::uint64_t answers_ QUORATE_GUARDED_BY(mutex_) = 0;
  clock::time_point newest_requested_at_ QUORATE_GUARDED_BY(mutex_);
  sample newest_ QUORATE_GUARDED_BY(mutex_);
  platform::task_pool thread_{"q.sampler"}; ///< Last: it uses all of the above.
};

} // namespace quorate::service
