// Turns leadership changes into the sequence of callbacks for a user's leader task.
#pragma once

#include "quorate/types.hpp"

#include <optional>

namespace quorate::driver {

/// Callbacks may be slow, and leadership may change several times meanwhile. A term that ends
/// before its callback could run is skipped. Callbacks alternate between elected and deposed, and
/// the elected terms strictly increase.
///
/// Thread safety: not thread-safe. Complexity: O(1).
class leader_callbacks {
public:
  struct callback {
    /// The term in which the node was elected, or zero if the callback reports the loss of
    /// leadership.
    quorate::term elected_term{};
  };

  /// Sets the term in which this node is the leader. Pass zero if the node doesn't lead or is
  /// stopping.
  void set_leadership(quorate::term leads_in) noexcept {
    current_term_ = leads_in > deposed_term_ && leads_in >= notified_elected_term_
                      ? leads_in
                      : quorate::term{};
  }

  /// Returns the next callback, if one is due. Run it before calling `take_next_callback` again.
  std::optional<callback> take_next_callback() noexcept {
    if (notified_elected_term_ == current_term_)
      return std::nullopt;
    if (notified_elected_term_) {
      deposed_term_ = notified_elected_term_;
      notified_elected_term_ = quorate::term{};
      return callback{};
    }
    notified_elected_term_ = current_term_;
    return callback{notified_elected_term_};
  }

private:
  quorate::term current_term_{};
  quorate::term notified_elected_term_{}; ///< The term in which the user's task currently runs.
  quorate::term deposed_term_{};          ///< The last term for which "deposed" was reported.
};

} // namespace quorate::driver
