// What the store shows of a queue while its processes are killed and stopped: each change of its
// keys is looked at, so nothing is missed that was repaired later.
#pragma once

#include <quorate/watch.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

/// Says a line for each job that is done, `done NAME`, and one for each fault, `wrong ...`. Results
/// have to begin with the token that the job had.
///
/// Thread safety: none.
class queue_witness {
public:
  explicit queue_witness(std::string queue);

  /// All keys of the queue.
  quorate::key_range keys() const;
  void on_update(const quorate::watch_update& update);

private:
  /// Of one write, by the job's name.
  struct changes {
    std::set<std::string> removed;
    std::map<std::string, std::string> done; ///< With the token that its result names.
    std::map<std::string, std::string> claims_ended;
  };

  void record_event(const quorate::key_event& event);
  void check_write();

  const std::string jobs_;
  const std::string claims_;
  changes current_write_; ///< Large writes come in several updates.
  std::set<std::string> ever_added_;
  std::set<std::string> ever_done_;
  std::vector<std::string> faults_;
};

/// By one write, so that lines of several threads don't mix.
void print_report_line(const std::string& text);
