// The users of the ledger: unique names, and sessions.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <string>

namespace ledger {

// -- names: the entity's key is the name, and its state names the user who has it ------------------

struct name_owner {
  std::string user{};
  QUORATE_SCHEMA("name_owner", 1, user)
};
struct claim_name {
  std::string name{};
  QUORATE_SCHEMA("claim_name", 1, name)
};
struct release_name {
  QUORATE_SCHEMA("release_name", 1)
};
struct find_user {
  using reply = std::string; ///< Empty if nobody has the name.
  QUORATE_SCHEMA("find_user", 1)
};

inline constexpr quorate::entity_set<name_owner, claim_name, release_name, find_user> names{
  "names"};

inline quorate::durable_behavior<name_owner> name_behavior() {
  return quorate::durable_behavior<name_owner>{}
    .on<claim_name>([](auto& self, const claim_name&) -> quorate::result<void> {
      if (self.exists())
        return quorate::refuse("The name is taken.");
      self->user = self.sender();
      return {};
    })
    .on<release_name>([](auto& self, const release_name&) {
      if (self.exists() && self->user == self.sender())
        self.erase();
    })
    .on_read<find_user>([](const auto& self, const find_user&) { return self->user; });
}

// -- users: the entity's key is a random id --------------------------------------------------------

struct user {
  std::string name{}; ///< Empty until the claim has succeeded.
  std::string password_hash{};
  QUORATE_SCHEMA("user", 1, name, password_hash)
};
struct profile {
  std::string id{};
  std::string name{};
  QUORATE_SCHEMA("profile", 1, id, name)
};
struct create_user {
  using reply = profile;
  std::string name{};
  std::string password_hash{};
  QUORATE_SCHEMA("create_user", 1, name, password_hash)
};
struct read_user {
  using reply = user;
  QUORATE_SCHEMA("read_user", 1)
};

inline constexpr quorate::entity_set<user, create_user, read_user> users{"users"};

using user_entity = quorate::durable_entity<user>;

inline quorate::result<profile> on_create_user(user_entity& self, const create_user& request) {
  if (self.exists())
    return quorate::refuse("The user already exists.");
  self->password_hash = request.password_hash;
  self.ask(names[request.name], claim_name{request.name});
  return self.reply_later();
}

inline void on_claimed(user_entity& self, const claim_name& asked,
                       const quorate::result<void>& claimed) {
  if (claimed) {
    self->name = asked.name;
    self.reply<create_user>(profile{self.key(), asked.name});
  } else {
    self.erase();
    self.reply<create_user>(claimed.error());
  }
}

/// The user was removed during the claim.
inline void on_claimed_late(user_entity& self, const claim_name& asked,
                            const quorate::result<void>& claimed) {
  if (claimed)
    self.send(names[asked.name], release_name{});
}

/// Frees a name however its user loses it, also by `quorate entity rm`.
inline void on_user_changed(quorate::durable_context& self, const user* before, const user* after) {
  if (before != nullptr && !before->name.empty()
      && (after == nullptr || after->name != before->name))
    self.send(names[before->name], release_name{});
}

inline quorate::durable_behavior<user> user_behavior() {
  return quorate::durable_behavior<user>{}
    .on<create_user>(on_create_user)
    .on_reply<claim_name>(on_claimed)
    .on_late_reply<claim_name>(on_claimed_late)
    .on_read<read_user>([](const auto& self, const read_user&) { return self.state(); })
    .on_change(on_user_changed);
}

// -- sessions: the entity's key is the hash of a cookie's token -----------------------------------

inline constexpr std::chrono::hours session_time{30 * 24};

struct session {
  std::string user{};
  QUORATE_SCHEMA("session", 1, user)
};
struct open_session {
  std::string user{};
  QUORATE_SCHEMA("open_session", 1, user)
};
struct close_session {
  QUORATE_SCHEMA("close_session", 1)
};

inline constexpr quorate::entity_set<session, open_session, close_session, find_user> sessions{
  "sessions"};

inline quorate::durable_behavior<session> session_behavior() {
  return quorate::durable_behavior<session>{}
    .on<open_session>([](auto& self, const open_session& request) {
      self->user = request.user;
      self.erase_after(session_time);
    })
    .on<close_session>([](auto& self, const close_session&) { self.erase(); })
    .on_read<find_user>([](const auto& self, const find_user&) { return self->user; });
}

} // namespace ledger
