#include "runtime/wire/link.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/wire/forwarding.hpp"
#include "runtime/wire/handshake.hpp"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::wire {

namespace {

constexpr auto never = std::numeric_limits<std::uint64_t>::max();

/// The maximum number of bytes decrypted per step.
constexpr std::size_t decrypt_chunk_bytes = std::size_t{64} << 10;

/// Detects a TLS peer on a plaintext link. A frame's length can start with the same two bytes as a
/// TLS handshake record, but the third byte of a hello's length is zero.
bool starts_tls_handshake(std::string_view bytes) {
  return bytes.size() >= 3 && bytes[0] == 0x16 && bytes[1] == 0x03 && bytes[2] != 0;
}

template <class T>
struct call_id_extractor {
  static std::optional<call_id> get(const T&) {
    return {};
  }
};

template <class Content>
struct call_id_extractor<call<Content>> {
  static std::optional<call_id> get(const call<Content>& x) {
    return x.id;
  }
};

template <>
struct call_id_extractor<call_refused> {
  static std::optional<call_id> get(const call_refused& x) {
    return x.id;
  }
};

/// Returns the call id, or `nullopt` if the message isn't a call.
std::optional<call_id> call_id_of(const message& x) {
  return std::visit(
    [](const auto& each) { return call_id_extractor<std::decay_t<decltype(each)>>::get(each); }, x);
}

error exhausted_budget_error() {
  return make_error(errc::overloaded, "The node's memory for requests and replies is exhausted.");
}

} // namespace

link::link(link_options options, std::uint64_t now_ms)
  : options_(std::move(options)),
    handshake_start_ms_(now_ms),
    last_received_ms_(now_ms),
    last_sent_ms_(now_ms),
    now_ms_(now_ms) {
  QUORATE_CHECK(check(options_.own_hello));
  if (options_.credentials != nullptr) {
    tls_.emplace(options_.credentials, options_.dialed ? tls::side::dialer : tls::side::acceptor);
    tls_->start();
    tls_->take_output(ciphertext_);
  }
  if (options_.dialed)
    write_frame(options_.own_hello);
}

// -- events ---------------------------------------------------------------------------------------

void link::on_bytes_received(std::string_view bytes, std::uint64_t now_ms) {
  if (phase_ == link_phase::closed || bytes.empty())
    return;
  now_ms_ = last_received_ms_ = now_ms;
  memory_.on_bytes_received(bytes.size());
  if (tls_)
    return receive_ciphertext(bytes);
  if (phase_ == link_phase::handshake && !options_.dialed && !reader_.has_partial_frame()
      && starts_tls_handshake(bytes))
    return close_with_error(
      make_error(errc::malformed, "The peer uses TLS, but this process doesn't."));
  receive_plaintext(bytes);
}

void link::receive_ciphertext(std::string_view bytes) {
  auto done = tls_->received(bytes);
  std::string plain;
  while (phase_ != link_phase::closed) {
    plain.clear();
    auto got = tls_->read(plain, decrypt_chunk_bytes);
    if (!got) {
      done = got.error();
      break;
    }
    if (*got == 0)
      break;
    receive_plaintext(plain);
  }
  tls_->take_output(ciphertext_); // Also after an error, to send the alert.
  if (!done && phase_ != link_phase::closed)
    mark_closed(close_cause::closed_locally, done.error());
}

void link::receive_plaintext(std::string_view plain) {
  while (phase_ != link_phase::closed) {
    auto next = reader_.feed(plain, &memory_);
    if (!next)
      return close_with_error(next.error());
    if (!*next)
      return;
    carries_shard_calls_ = carries_shard_calls_ || (*next)->type == kind::calls_opening;
    received_call_count_ += (*next)->type == kind::shard_request ? 1 : 0;
    if ((*next)->is_refused)
      on_refused_frame(**next);
    else
      on_frame(**next);
    memory_.on_frame_complete(std::nullopt);
  }
}

void link::on_bytes_written(std::size_t bytes) {
  bytes_being_written_ -= std::min(bytes, bytes_being_written_);
  memory_.on_bytes_written(bytes);
  charge_output();
}

void link::set_queued_bytes(std::size_t bytes) {
  queued_bytes_ = bytes;
  charge_output();
}

void link::charge_output() {
  memory_.set_output_bytes(unwritten_bytes() + queued_bytes_);
}

void link::on_connection_lost() {
  if (phase_ == link_phase::closed)
    return;
  output_.clear();
  encrypted_offset_ = 0;
  ciphertext_.clear();
  mark_closed(
    close_cause::connection_lost,
    make_error(
      errc::unreachable,
      phase_ == link_phase::handshake
        ? "The connection closed during the handshake. Check whether only one side uses TLS, "
          "or the peer has reached its connection limit."
        : "The connection closed."));
}

void link::tick(std::uint64_t now_ms) {
  if (phase_ == link_phase::closed)
    return;
  now_ms_ = now_ms;
  if (phase_ == link_phase::handshake) {
    if (now_ms >= handshake_start_ms_ + options_.handshake_timeout_ms)
      mark_closed(close_cause::timed_out,
                  make_error(errc::unreachable, "The handshake timed out."));
    return;
  }
  if (now_ms >= last_received_ms_ + options_.timeout_ms) {
    auto reason = make_error(errc::unreachable, "Nothing was received from the peer for "
                                                  + std::to_string(options_.timeout_ms) + " ms.");
    if (carries_shard_calls_) // A stalled caller can then resend the calls that it sends too late.
      write_closing(reason);
    return mark_closed(close_cause::timed_out, std::move(reason));
  }
  if (memory_.check_stalled(now_ms))
    return close_with_error(
      make_error(errc::overloaded, "The peer sends or reads too slowly, and the node's memory for "
                                   "requests and replies is exhausted."));
  // Skip the heartbeat while output is pending: it couldn't reach the peer sooner, and heartbeats
  // would pile up.
  if (now_ms >= last_sent_ms_ + options_.heartbeat_ms) {
    last_sent_ms_ = now_ms;
    if (unwritten_bytes() == 0)
      write_frame(heartbeat{});
  }
}

std::uint64_t link::next_due_ms() const noexcept {
  switch (phase_) {
  case link_phase::handshake:
    return handshake_start_ms_ + options_.handshake_timeout_ms;
  case link_phase::open:
    return std::min(last_received_ms_ + options_.timeout_ms, last_sent_ms_ + options_.heartbeat_ms);
  case link_phase::closed:
    break;
  }
  return never;
}

// -- receiving ------------------------------------------------------------------------------------

void link::on_frame(const frame& incoming) {
  if (phase_ == link_phase::open && !peer_may_send(incoming.type))
    return on_unauthorised(incoming);
  // The first frame must be a handshake; check this before decoding it.
  const auto is_handshake = incoming.type == (options_.dialed ? kind::hello_ack : kind::hello);
  if (phase_ == link_phase::handshake && !is_handshake)
    return close_with_error(make_error(errc::malformed, "The first frame is a "
                                                          + std::string{to_string(incoming.type)}
                                                          + ", not a handshake."));
  auto parsed = read(incoming);
  if (!parsed)
    return close_with_error(parsed.error());
  if (phase_ == link_phase::handshake)
    return on_handshake(std::move(*parsed));
  if (auto* last = std::get_if<closing>(&*parsed)) {
    calls_received_by_peer_ = last->received_calls;
    return mark_closed(close_cause::closed_by_peer, std::move(last->why));
  }
  if (std::holds_alternative<hello>(*parsed) || std::holds_alternative<hello_ack>(*parsed))
    return close_with_error(make_error(errc::malformed, "The peer repeated its handshake."));
  if (auto* from_node = std::get_if<node_mail>(&*parsed)) {
    if (auto refusal = check_peer(*from_node, peer_); refusal.code != errc::none)
      return close_with_error(std::move(refusal));
    from_node->speaker = peer_name_;
  }
  if (const auto id = call_id_of(*parsed); id && is_request(incoming.type))
    return on_request(*id, *parsed);
  if (!std::holds_alternative<heartbeat>(*parsed))
    messages_.push_back(std::move(*parsed));
}

/// Refuses a request. Any other frame has no reply, so refusing that frame closes the link.
void link::on_refused_frame(const frame& incoming) {
  call_id id{};
  base::decoder prefix{incoming.payload.view()};
  if (phase_ == link_phase::open && is_request(incoming.type) && prefix.value(id))
    refuse_over_budget(id, incoming.type);
  else
    close_with_error(exhausted_budget_error());
}

/// A shard call fails, as it does at a full queue. After `call_refused` the caller would send the
/// call again, and later calls for the same key would have overtaken it.
void link::refuse_over_budget(call_id id, kind type) {
  if (type != kind::shard_request)
    return write_frame(call_refused{id, exhausted_budget_error()});
  call<calls::reply> failure{id, {}};
  failure.content.content = exhausted_budget_error();
  write_frame(failure);
}

/// Authorizes a request. A forwarded request is checked against its original caller's role, and
/// then treated as a direct request.
void link::on_request(call_id id, message& request) {
  error refusal;
  if (const auto* forwarded = std::get_if<call<forwarded_request>>(&request)) {
    if (auto opened = unwrap_request(*forwarded, tls_.has_value()))
      request = std::move(*opened);
    else
      refusal = opened.error();
  } else if (const auto* to_forward = std::get_if<call<forward_request>>(&request)) {
    refusal = check_permission(to_forward->content, peer_);
  } else {
    refusal = check_permission(request, peer_.role, peer_.name);
  }
  if (refusal.code == errc::none && memory_.refuses_requests())
    return refuse_over_budget(id, kind_of(request));
  if (refusal.code == errc::none) {
    // The shard's owner has its own budget for the calls that it has accepted.
    if (!std::holds_alternative<call<calls::request>>(request))
      memory_.on_frame_complete(id);
    return messages_.push_back(std::move(request));
  }
  unauthorised_frame_count_ += refusal.code == errc::permission_denied ? 1 : 0;
  write_frame(call_refused{id, std::move(refusal)});
}

bool link::peer_may_send(kind type) const noexcept {
  if (options_.dialed)
    return acceptor_may_send(type);
  return may_send(peer_.role, type)
         && !(is_request(type) && clusters_differ(peer_, options_.own_hello));
}

/// An unauthorized request gets a refusal. Any other unauthorized frame is a protocol violation,
/// and closes the link.
void link::on_unauthorised(const frame& incoming) {
  const auto reason = make_error(errc::permission_denied, std::string{tls::to_string(peer_.role)}
                                                            + ' ' + peer_.name + " may not send a "
                                                            + std::string{to_string(incoming.type)}
                                                            + " here.");
  ++unauthorised_frame_count_;
  if (options_.dialed || !is_request(incoming.type))
    return close_with_error(reason);
  const auto parsed = read(incoming);
  if (!parsed)
    return close_with_error(parsed.error());
  if (const auto id = call_id_of(*parsed))
    write_frame(call_refused{*id, reason});
}

result<tls::source_check> link::apply_peer_rules() const {
  if (!tls_ || !options_.credentials->ordinary_peers())
    return tls::source_check::passed;
  const auto& rules = *options_.credentials->ordinary_peers();
  if (!options_.dialed)
    return tls::check_inbound_peer(rules, tls_->peer_names(), options_.peer_host);
  if (auto valid = tls::check_dialed_peer(rules, tls_->peer_names(), options_.peer_host); !valid)
    return valid.error();
  return tls::source_check::passed;
}

void link::on_handshake(message incoming) {
  if (unconfirmed_hello_)
    return close_with_error(make_error(errc::malformed, "The peer repeated its handshake."));
  const auto source = apply_peer_rules();
  if (!source)
    return close_with_error(source.error());
  if (auto* ack = std::get_if<hello_ack>(&incoming)) {
    if (auto* refused = std::get_if<error>(&ack->answer))
      return mark_closed(close_cause::refused, std::move(*refused));
    auto& remote = std::get<hello>(ack->answer);
    if (auto refusal = check_handshake(remote); refusal.code != errc::none)
      return close_with_error(std::move(refusal));
    return complete_handshake(std::move(remote));
  }
  if (*source == tls::source_check::needs_dns)
    unconfirmed_hello_ = std::get<hello>(std::move(incoming));
  else
    on_hello(std::get<hello>(std::move(incoming)));
}

void link::on_dns_result(bool confirms_source) {
  if (dns_names_to_confirm() == nullptr)
    return;
  auto remote = *std::exchange(unconfirmed_hello_, std::nullopt);
  if (!confirms_source)
    return close_with_error(tls::unnamed_source_error(options_.peer_host));
  on_hello(std::move(remote));
}

void link::on_hello(hello remote) {
  if (auto refusal = check_handshake(remote); refusal.code != errc::none)
    return close_with_error(std::move(refusal));
  if (options_.admit_peer)
    if (auto refusal = options_.admit_peer(remote); refusal.code != errc::none)
      return close_with_error(std::move(refusal));
  write_frame(hello_ack{options_.own_hello});
  complete_handshake(std::move(remote));
}

error link::check_handshake(const hello& remote) const {
  // An ordinary certificate vouches for any name and role.
  if (tls_ && (!options_.credentials->ordinary_peers() || tls_->peer_names().has_identity))
    if (auto refusal = check_peer(remote, tls_->peer()); refusal.code != errc::none)
      return refusal;
  return check_peer(remote, options_.own_hello, !options_.dialed);
}

void link::complete_handshake(hello remote) {
  peer_ = std::move(remote);
  peer_name_ = std::make_shared<const std::string>(peer_.name);
  phase_ = link_phase::open;
  handshake_completed_ = true;
  const bool receives_mail = peer_.role == peer_role::node && !options_.dialed;
  reader_.set_payload_max(receives_mail ? limits::node_message_payload_bytes_max
                                        : limits::frame_payload_bytes_max);
}

/// Closes the link, and sends the reason to the peer for its log.
void link::close_with_error(error reason) {
  if (phase_ == link_phase::handshake) {
    if (!options_.dialed)
      write_frame(hello_ack{reason});
  } else {
    write_closing(reason);
  }
  mark_closed(close_cause::closed_locally, std::move(reason));
}

/// The link must close right afterwards, so that the number of received calls is final.
void link::write_closing(const error& reason) {
  write_frame(
    closing{reason, options_.dialed ? std::nullopt : std::optional{received_call_count_}});
}

void link::mark_closed(close_cause cause, error reason) {
  phase_ = link_phase::closed;
  close_cause_ = cause;
  close_reason_ = std::move(reason);
}

// -- sending --------------------------------------------------------------------------------------

template <class T>
void link::write_frame(const T& x) {
  last_sent_ms_ = now_ms_;
  frame_writer out{output_};
  const auto done = write(out, x);
  QUORATE_CHECK(done);
}

template <class T>
result<void> link::send(const T& outgoing) {
  if (const auto id = call_id_extractor<T>::get(outgoing))
    memory_.on_reply(*id);
  if (phase_ != link_phase::open)
    return make_error(errc::unreachable);
  const auto window = std::min<std::uint64_t>(peer_.limits.window_bytes, limits::link_window_bytes);
  const auto before = output_.size();
  constexpr auto own_max = std::is_same_v<T, node_mail> ? limits::node_message_payload_bytes_max
                                                        : limits::frame_payload_bytes_max;
  const auto payload_max = std::min<std::uint64_t>(peer_.limits.frame_bytes, own_max);
  frame_writer out{output_, static_cast<std::size_t>(payload_max)};
  const auto too_much = [this] {
    return make_error(errc::overloaded,
                      "More data is in flight to " + peer_.name + " than it accepts.");
  };
  if (unwritten_bytes() >= window)
    return too_much();
  if (auto done = write(out, outgoing); !done)
    return done;
  // Earlier releases allowed log entries that exceed the whole send window, so exempt oversized
  // messages from the window check.
  const bool is_oversized = output_.size() - before
                            > frame_header_bytes + limits::frame_payload_bytes_max;
  if (unwritten_bytes() > window && !is_oversized) {
    output_.resize(before);
    return too_much();
  }
  last_sent_ms_ = now_ms_;
  charge_output();
  return {};
}

#define QUORATE_SEND(number, name, message, ...) template result<void> link::send(const message&);
QUORATE_WIRE_KINDS(QUORATE_SEND)
#undef QUORATE_SEND

void link::close(error reason) {
  if (phase_ == link_phase::closed)
    return;
  if (phase_ == link_phase::open)
    write_closing(reason);
  else if (!options_.dialed)
    write_frame(hello_ack{reason.code != errc::none ? reason : make_error(errc::shutting_down)});
  mark_closed(close_cause::closed_locally, std::move(reason));
}

// -- effects --------------------------------------------------------------------------------------

std::vector<message> link::take_messages() {
  return std::exchange(messages_, {});
}

/// Encrypts up to `bytes_max` of output. Compacts the buffer once half of it is consumed, so
/// copying is amortized O(1) per byte.
void link::encrypt_output(std::size_t bytes_max) {
  const auto next = std::string_view{output_}.substr(encrypted_offset_, bytes_max);
  // This fails only if the TLS session, and therefore the link, has already closed.
  static_cast<void>(tls_->write(next));
  encrypted_offset_ += next.size();
  if (encrypted_offset_ >= output_.size() / 2)
    output_.substr(std::exchange(encrypted_offset_, 0)).swap(output_);
}

std::string link::take_output(std::size_t encrypt_max) {
  if (tls_) {
    const bool has_ended = phase_ == link_phase::closed;
    if (tls_->established() && !output_.empty())
      encrypt_output(has_ended ? output_.size() : encrypt_max);
    if (has_ended && tls_->established())
      tls_->close();
    tls_->take_output(ciphertext_);
  }
  auto& from = tls_ ? ciphertext_ : output_;
  bytes_being_written_ += from.size();
  return std::exchange(from, {});
}

} // namespace quorate::wire
