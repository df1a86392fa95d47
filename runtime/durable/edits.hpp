// Builds the transactions by which an operator changes a set of durable entities while hosts run.
//
// Each transaction rewrites the set's `control_record` by compare-and-swap. This makes the hosts
// reload the edited entities, serializes operators, and lets a transaction take effect at most
// once, even if it is sent again. If a condition fails, the caller reads everything again.
//
// If the set is an index, a deletion also deletes its status, so that the index is filled again.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/sharding/keys.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

/// Returns the keys of one entity in a folder, or of all entities if `entity` is empty.
kv::key_range range_of(const set_keys& keys, folder kind, const std::string& entity);

/// Returns the ranges that the removal of an entity deletes. Stored replies aren't among them, so
/// that a repeated request isn't applied again. Neither are the questions, which their late replies
/// need.
std::vector<kv::key_range> entity_ranges(const set_keys& keys, const std::string& entity);

/// Returns the reminder's name in a dead letter; empty for a message or an unreadable record.
std::string reminder_of(const kv::record& letter);

/// Returns whether a dead letter is a question whose asker has been told of the failure.
bool is_answered(const kv::record& letter);

/// Returns whether a message or dead letter is a question or a reply, which only
/// `set_editor::settle` may delete.
bool needs_settling(const kv::record& stored);

/// Returns a condition that no key in the range was created after `seen`.
kv::comparison has_no_new_key(kv::key_range range, revision seen);

struct edit {
  /// Its first step writes the control record. No block: there is nothing to change.
  kv::txn transaction;
  /// Writes only the control record, and is useful after `transaction` has failed. It may use a
  /// full store's reserve, after which `transaction` adds no data. It also delays the commits of a
  /// busy entity until its host has reloaded it, and in SQL those of its shard until the edit.
  /// Empty if the edit changes no entity.
  kv::txn_block announcement;
};

struct retry_edit : edit {
  std::size_t examined = 0; ///< The number of leading letters that the edit has dealt with.
  std::size_t retried = 0;  ///< The letters that will be delivered again.
  std::size_t kept = 0;     ///< The letters that stay, because a list is full or unreadable.
};

/// Returns the entity's key in `folder::reminders`, or an empty record.
kv::record reminders_among(const std::vector<kv::record>& records, const set_keys& keys,
                           const std::string& entity);

/// Summarizes all dead letters of a retry, which may need several transactions.
class letter_index {
public:
  bool includes_answered = false;

  void add(const kv::record& letter);
  /// Returns false for a letter that was written after all added letters, or that is skipped.
  bool covers(const kv::record& letter) const {
    return letter.mod_revision <= newest_revision_ && (includes_answered || !is_answered(letter));
  }
  /// Returns whether the entity has a newer letter of the reminder `name`.
  bool has_newer(const kv::record& letter, const std::string& name) const;

private:
  revision newest_revision_{};
  /// Maps an entity's key prefix plus a reminder's name to its newest letter's revision and key.
  std::map<std::string, std::pair<revision, std::string>> newest_;
};

/// The control record and the shard owners of a set at one revision, and the edits based on them.
class set_editor {
public:
  /// A transaction has three conditions and three steps for each letter, and the store allows 128.
  static constexpr std::size_t letters_max = 40;
  /// A retry takes no further letter into a transaction of this size.
  static constexpr std::size_t bytes_target = std::size_t{1} << 20;

  /// Returns the reads that `from` needs, which must run in one transaction.
  static std::vector<kv::txn_step> queries(const std::string& set);
  /// Takes the records that the `queries` have found, in any order, and ignores all other records.
  /// Errors: `malformed` for an unreadable control record.
  static result<set_editor> from(const std::string& set, const std::vector<kv::record>& records);

  const attachment& database() const noexcept {
    return database_;
  }
  bool is_paused() const noexcept {
    return is_paused_;
  }
  revision control_revision() const noexcept {
    return control_revision_;
  }
  kv::comparison is_control_unchanged() const;

  edit set_paused(bool is_paused) const;
  /// Replaces the attachment and raises its epoch, with the conditions and steps of `changes`.
  kv::txn set_database(attachment next, const kv::txn_block& changes, bool pauses = false) const;
  /// Deletes the `entity_ranges`. If the entity has open questions, an `erasure_notice` lets its
  /// host withdraw them.
  /// No handler sees the rows that `leaves_rows` leaves, and the entity's next load purges them.
  edit remove_entity(const std::string& entity, bool leaves_rows = false) const;
  /// Deletes keys of `entity`, or of any entities if `entity` is empty. The store refuses more than
  /// `limits::keys_per_change_max` keys.
  edit erase(const std::string& entity, const std::vector<kv::key_range>& ranges) const;
  /// Deletes up to `letters_max` records for which `needs_settling` holds, unless they are gone.
  /// Answers each question with `key_absent`, and deletes the record of each reply's question.
  /// `are_deleted`: the caller has already deleted them.
  edit settle(folder kind, const std::vector<kv::record>& records, bool are_deleted = false) const;
  /// Removes a reminder from the entity's record `stored`. Also deletes the reminder's
  /// dead letters, of which `letter_keys` may name up to `letters_max`. They must be read after
  /// `stored`. Errors: `malformed` for an unreadable list.
  result<edit> remove_reminder(const std::string& entity, const std::string& name,
                               const kv::record& stored,
                               const std::vector<std::string>& letter_keys) const;
  /// Retries the first of the `letters`, which are in key order. Stops at
  /// a reminder's letter whose entity isn't in `lists`.
  retry_edit retry(const std::vector<kv::record>& letters,
                   const std::map<std::string, kv::record>& lists, const letter_index& index) const;
  /// Lets a failing or held message run immediately, at its position in the inbox.
  edit retry_in_place(const kv::record& message) const;
  /// Lets the entity's failing reminders run by `now_ms`.
  edit retry_failing_reminders(const std::string& entity, const kv::record& stored,
                               std::uint64_t now_ms) const;

private:
  explicit set_editor(const std::string& set) : set_(set), keys_(set), shard_keys_(set) {
    // nop
  }

  kv::txn_block write_control(control_record control) const;
  kv::comparison no_new_owner() const;
  void require_unchanged(const std::string& entity, const kv::record& stored,
                         kv::txn_block& changes) const;
  void write_reminders(const std::string& entity, const entity_record& next,
                       kv::txn_block& changes) const;
  edit make_edit(const std::set<std::string>& entities, const kv::txn_block& changes,
                 bool is_removal = false) const;

  std::string set_;
  set_keys keys_;
  sharding::shard_keys shard_keys_;
  bool is_paused_ = false;
  attachment database_;
  revision control_revision_{};
  revision newest_token_{}; ///< The token of the most recently acquired shard.
};

} // namespace quorate::durable
