// Which function of a leader task is called next: it gets every change of leadership, and returns
// the call that is due.
#pragma once

#include "quorate/types.hpp"

#include <optional>

namespace quorate::driver {

/// The user's functions may take long, and leadership may change several times meanwhile: one that
/// has ended before the user could be called is skipped. Calls alternate: elected, deposed,
/// elected, …; each elected one has a higher term than all before.
///
/// Thread safety: none. Complexity: O(1).
class leader_callbacks {
public:
  struct callback {
    quorate::term elected_in{}; ///< None if it was deposed.
  };

  /// The node leads in that term. None if it doesn't lead, or not for long any more.
  void set_leadership(quorate::term leads_in) noexcept {
    current_term_ = leads_in > deposed_term_ && leads_in >= notified_term_ ? leads_in
                                                                           : quorate::term{};
  }

  /// The next call, to be made before this is asked again.
  std::optional<callback> next() noexcept {
    if (notified_term_ == current_term_)
      return std::nullopt;
    if (notified_term_) {
      deposed_term_ = notified_term_;
      notified_term_ = quorate::term{};
      return callback{};
    }
    notified_term_ = current_term_;
    return callback{notified_term_};
  }

private:
  quorate::term current_term_{};
  quorate::term notified_term_{}; ///< The user works in it.
  quorate::term deposed_term_{};  ///< The newest that the user was deposed from.
};

} // namespace quorate::driver
