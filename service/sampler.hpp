// Keeps the latest answer of a slow source. It is asked on a thread of its own, so neither many
// readers nor a slow answer block anybody for long.
#pragma once

#include <quorate/errc.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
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
      on_sample_(std::move(on_sample)),
      thread_([this] { run(); }) {
    // nop
  }

  sampler(const sampler&) = delete;
  sampler& operator=(const sampler&) = delete;

  /// Waits for the present request.
  ~sampler() {
    {
      std::lock_guard<std::mutex> guard{mutex_};
      ended_ = true;
    }
    changed_.notify_all();
    thread_.join();
  }

  /// Returns an answer that is at most so old, or `deadline_exceeded`. Never null.
  sample get(std::chrono::milliseconds age_max) {
    return get(age_max, options_.patience);
  }

  /// Like `get`, with another `sampler_options::patience`.
  sample get(std::chrono::milliseconds age_max, std::chrono::milliseconds patience) {
    std::unique_lock<std::mutex> guard{mutex_};
    if (newest_ && clock::now() - newest_requested_at_ <= age_max)
      return newest_;
    if (!requested_at_) {
      requested_at_ = clock::now();
      changed_.notify_all();
    }
    const auto answers_before = answers_;
    const auto until = *requested_at_ + patience;
    changed_.wait_until(guard, until, [&] { return answers_ != answers_before || ended_; });
    if (answers_ != answers_before)
      return newest_;
    return std::make_shared<const result<T>>(
      make_error(errc::deadline_exceeded, "The node hasn't reported its status in time."));
  }

  /// Returns the newest answer, however old, without waiting. Null if there is none yet.
  sample newest() const {
    std::lock_guard<std::mutex> guard{mutex_};
    return newest_;
  }

  /// Like `newest`, but null if the answer is older than `age_max`.
  sample newest(std::chrono::milliseconds age_max) const {
    std::lock_guard<std::mutex> guard{mutex_};
    return clock::now() - newest_requested_at_ <= age_max ? newest_ : nullptr;
  }

private:
  void run() {
    std::unique_lock<std::mutex> guard{mutex_};
    while (wait_for_request(guard)) {
      const auto requested_at = *requested_at_;
      guard.unlock();
      auto answer = std::make_shared<const result<T>>(source_());
      if (on_sample_)
        on_sample_(*answer);
      guard.lock();
      newest_ = std::move(answer);
      newest_requested_at_ = requested_at;
      requested_at_.reset();
      ++answers_;
      changed_.notify_all();
    }
  }

  /// False if the sampler is destroyed.
  bool wait_for_request(std::unique_lock<std::mutex>& guard) {
    const auto is_due = [this] { return ended_ || requested_at_; };
    if (options_.period.count() == 0)
      changed_.wait(guard, is_due);
    else if (!changed_.wait_for(guard, options_.period, is_due))
      requested_at_ = clock::now();
    return !ended_;
  }

  const std::function<result<T>()> source_;
  const sampler_options options_;
  const std::function<void(const result<T>&)> on_sample_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool ended_ = false;
  std::optional<clock::time_point> requested_at_; ///< Of the present request, if there is one.
  std::uint64_t answers_ = 0;                     ///< How many there were.
  clock::time_point newest_requested_at_;
  sample newest_;
  std::thread thread_; ///< Last: it uses all of the above.
};

} // namespace quorate::service
