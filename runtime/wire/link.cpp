#include "runtime/wire/link.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/tables/status_rows.hpp"
#include "runtime/wire/forwarding.hpp"
#include "runtime/wire/greeting.hpp"
#include "runtime/wire/required_level.hpp"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::wire {

namespace {

constexpr auto never = std::numeric_limits<std::uint64_t>::max();

/// Decrypted bytes that are looked at together.
constexpr std::size_t plain_bytes = std::size_t{64} << 10;

/// The first byte of whoever begins with TLS; no frame begins with it, because the first is short.
constexpr char tls_handshake_record = 0x16;

template <class T>
struct id_of {
  static std::optional<call_id> in(const T&) {
    return {};
  }
};

template <class Content>
struct id_of<call<Content>> {
  static std::optional<call_id> in(const call<Content>& x) {
    return x.id;
  }
};

/// None: it isn't a call.
std::optional<call_id> call_of(const message& x) {
  return std::visit([](const auto& each) { return id_of<std::decay_t<decltype(each)>>::in(each); },
                    x);
}

} // namespace

link::link(link_options options, std::uint64_t now_ms)
  : options_(std::move(options)),
    began_ms_(now_ms),
    heard_ms_(now_ms),
    said_ms_(now_ms),
    now_ms_(now_ms) {
  QUORATE_CHECK(check(options_.self));
  if (options_.credentials != nullptr) {
    tls_.emplace(options_.credentials, options_.dialed ? tls::side::dialer : tls::side::acceptor);
    tls_->start();
    tls_->take_output(sealed_);
  }
  if (options_.dialed)
    write_frame(options_.self);
}

// -- events ---------------------------------------------------------------------------------------

void link::received(std::string_view bytes, std::uint64_t now_ms) {
  if (phase_ == link_phase::ended || bytes.empty())
    return;
  now_ms_ = heard_ms_ = now_ms;
  if (tls_)
    return take_in_sealed(bytes);
  if (phase_ == link_phase::greeting && !options_.dialed && !reader_.within_frame()
      && bytes.front() == tls_handshake_record)
    return refuse(make_error(errc::malformed, "The peer uses TLS, but this process doesn't."));
  take_in(bytes);
}

void link::take_in_sealed(std::string_view bytes) {
  auto done = tls_->received(bytes);
  std::string plain;
  while (phase_ != link_phase::ended) {
    plain.clear();
    auto got = tls_->read(plain, plain_bytes);
    if (!got) {
      done = got.error();
      break;
    }
    if (*got == 0)
      break;
    take_in(plain);
  }
  tls_->take_output(sealed_); // Also after an error: the other end is told.
  if (!done && phase_ != link_phase::ended)
    end(link_end::own, done.error());
}

void link::take_in(std::string_view plain) {
  while (phase_ != link_phase::ended) {
    auto next = reader_.feed(plain);
    if (!next)
      return refuse(next.error());
    if (!*next)
      return;
    on_frame(**next);
  }
}

void link::written(std::size_t bytes) noexcept {
  taken_ -= std::min(bytes, taken_);
}

void link::lost() {
  if (phase_ == link_phase::ended)
    return;
  output_.clear();
  unsealed_from_ = 0;
  sealed_.clear();
  end(link_end::cut_off,
      make_error(
        errc::unreachable,
        phase_ == link_phase::greeting
          ? "The connection closed during the handshake. Check whether only one side uses TLS, "
            "or the peer has reached its connection limit."
          : "The connection closed."));
}

void link::tick(std::uint64_t now_ms) {
  if (phase_ == link_phase::ended)
    return;
  now_ms_ = now_ms;
  if (phase_ == link_phase::greeting) {
    if (now_ms >= began_ms_ + options_.handshake_ms)
      end(link_end::silent, make_error(errc::unreachable, "The handshake timed out."));
    return;
  }
  if (now_ms >= heard_ms_ + options_.timeout_ms)
    return end(link_end::silent,
               make_error(errc::unreachable, "Nothing was received from the peer for "
                                               + std::to_string(options_.timeout_ms) + " ms."));
  // Nothing is added to what the other end doesn't take: that tells it nothing, and would pile up.
  if (now_ms >= said_ms_ + options_.heartbeat_ms) {
    said_ms_ = now_ms;
    if (under_way() == 0)
      write_frame(heartbeat{});
  }
}

std::uint64_t link::next_due_ms() const noexcept {
  switch (phase_) {
  case link_phase::greeting:
    return began_ms_ + options_.handshake_ms;
  case link_phase::open:
    return std::min(heard_ms_ + options_.timeout_ms, said_ms_ + options_.heartbeat_ms);
  case link_phase::ended:
    break;
  }
  return never;
}

// -- what it hears --------------------------------------------------------------------------------

void link::on_frame(const frame& x) {
  if (phase_ == link_phase::open && !peer_may_send(x.what))
    return on_unauthorised(x);
  // Checked before anything else: nothing but a greeting is accepted at first.
  const auto greets = x.what == (options_.dialed ? kind::hello_ack : kind::hello);
  if (phase_ == link_phase::greeting && !greets)
    return refuse(
      make_error(errc::malformed,
                 "The first frame is a " + std::string{to_string(x.what)} + ", not a handshake."));
  auto what = read(x);
  if (!what)
    return refuse(what.error());
  if (auto* status = std::get_if<call<node_status>>(&*what); status && !reads_late_fields(peer_))
    base::read_legacy_counter_rows(status->content);
  if (phase_ == link_phase::greeting)
    return on_greeting(std::move(*what));
  if (auto* last = std::get_if<closing>(&*what))
    return end(link_end::closed, std::move(last->why));
  if (std::holds_alternative<hello>(*what) || std::holds_alternative<hello_ack>(*what))
    return refuse(make_error(errc::malformed, "The peer repeated its handshake."));
  if (auto* mail = std::get_if<node_mail>(&*what)) {
    if (auto refusal = refusal_of(*mail, peer_); refusal.code != errc::none)
      return refuse(std::move(refusal));
    mail->speaker = speaker_;
  }
  if (const auto id = call_of(*what); id && is_request(x.what))
    return on_request(*id, *what);
  if (!std::holds_alternative<heartbeat>(*what))
    messages_.push_back(std::move(*what));
}

/// A request that another node forwards is judged by the role of its caller, and is one like any
/// other from here on.
void link::on_request(call_id id, message& x) {
  error refusal;
  if (const auto* forwarded = std::get_if<call<forwarded_request>>(&x)) {
    if (auto opened = open_request(*forwarded, tls_.has_value()))
      x = std::move(*opened);
    else
      refusal = opened.error();
  } else if (const auto* to_forward = std::get_if<call<forward_request>>(&x)) {
    refusal = refusal_of(to_forward->content, peer_);
  } else {
    refusal = refusal_of(x, peer_.role, peer_.name);
  }
  if (refusal.code == errc::none)
    return messages_.push_back(std::move(x));
  unauthorised_ += refusal.code == errc::not_authorised ? 1 : 0;
  write_frame(call_refused{id, std::move(refusal)});
}

bool link::peer_may_send(kind what) const noexcept {
  if (options_.dialed)
    return may_answer(what);
  return may_send(peer_.role, what) && !(is_request(what) && of_two_clusters(peer_, options_.self));
}

/// A request gets its answer, like any other that is refused; whoever sends anything else doesn't
/// keep to the protocol.
void link::on_unauthorised(const frame& x) {
  const auto why = make_error(errc::not_authorised, std::string{tls::to_string(peer_.role)} + ' '
                                                      + peer_.name + " may not send a "
                                                      + std::string{to_string(x.what)} + " here.");
  ++unauthorised_;
  if (options_.dialed || !is_request(x.what))
    return refuse(why);
  const auto what = read(x);
  if (!what)
    return refuse(what.error());
  if (const auto id = call_of(*what))
    write_frame(call_refused{*id, why});
}

void link::on_greeting(message x) {
  if (auto* ack = std::get_if<hello_ack>(&x)) {
    if (auto* refused = std::get_if<error>(&ack->answer))
      return end(link_end::refused, std::move(*refused));
    auto& theirs = std::get<hello>(ack->answer);
    if (auto refusal = refusal_of_greeting(theirs); refusal.code != errc::none)
      return refuse(std::move(refusal));
    return open_with(std::move(theirs));
  }
  auto& theirs = std::get<hello>(x);
  if (auto refusal = refusal_of_greeting(theirs); refusal.code != errc::none)
    return refuse(std::move(refusal));
  if (options_.admit)
    if (auto refusal = options_.admit(theirs); refusal.code != errc::none)
      return refuse(std::move(refusal));
  write_frame(hello_ack{options_.self});
  open_with(std::move(theirs));
}

error link::refusal_of_greeting(const hello& theirs) const {
  if (tls_)
    if (auto refusal = refusal_of(theirs, tls_->peer()); refusal.code != errc::none)
      return refusal;
  return refusal_of(theirs, options_.self, !options_.dialed);
}

void link::open_with(hello theirs) {
  peer_ = std::move(theirs);
  speaker_ = std::make_shared<const std::string>(peer_.name);
  phase_ = link_phase::open;
  was_open_ = true;
  const bool receives_mail = peer_.role == peer_role::node && !options_.dialed;
  reader_.allow(receives_mail ? limits::node_message_payload_bytes_max
                              : limits::frame_payload_bytes_max);
}

/// Sends the reason to the other end, too, so that its log has it.
void link::refuse(error why) {
  if (phase_ == link_phase::greeting) {
    if (!options_.dialed)
      write_frame(hello_ack{why});
  } else {
    write_frame(closing{why});
  }
  end(link_end::own, std::move(why));
}

void link::end(link_end how, error why) {
  phase_ = link_phase::ended;
  end_ = how;
  why_ = std::move(why);
}

// -- what it says ---------------------------------------------------------------------------------

template <class T>
void link::write_frame(const T& x) {
  said_ms_ = now_ms_;
  frame_writer out{output_, limits::frame_payload_bytes_max, reads_late_fields(peer_)};
  const auto done = write(out, x);
  QUORATE_CHECK(done);
}

template <class T>
result<void> link::send(const T& x) {
  if (phase_ != link_phase::open)
    return make_error(errc::unreachable);
  if (auto refusal = refusal_by_level(x, peer_); refusal.code != errc::none)
    return refusal;
  const auto window = std::min<std::uint64_t>(peer_.limits.window_bytes, limits::link_window_bytes);
  const auto before = output_.size();
  constexpr auto own_max = std::is_same_v<T, node_mail> ? limits::node_message_payload_bytes_max
                                                        : limits::frame_payload_bytes_max;
  const auto payload_max = std::min<std::uint64_t>(peer_.limits.frame_bytes, own_max);
  frame_writer out{output_, static_cast<std::size_t>(payload_max), reads_late_fields(peer_)};
  const auto too_much = [this] {
    return make_error(errc::overloaded,
                      "More data is in flight to " + peer_.name + " than it accepts.");
  };
  if (under_way() >= window)
    return too_much();
  if (auto done = write(out, x); !done)
    return done;
  // An oversized entry of an earlier release may be larger than the whole window.
  const bool is_oversized = output_.size() - before
                            > frame_header_bytes + limits::frame_payload_bytes_max;
  if (under_way() > window && !is_oversized) {
    output_.resize(before);
    return too_much();
  }
  said_ms_ = now_ms_;
  return {};
}

#define QUORATE_SEND(number, name, message, ...) template result<void> link::send(const message&);
QUORATE_WIRE_KINDS(QUORATE_SEND)
#undef QUORATE_SEND

void link::close(error why) {
  if (phase_ == link_phase::ended)
    return;
  if (phase_ == link_phase::open)
    write_frame(closing{why});
  else if (!options_.dialed)
    write_frame(hello_ack{why.code != errc::none ? why : make_error(errc::shutting_down)});
  end(link_end::own, std::move(why));
}

// -- effects --------------------------------------------------------------------------------------

std::vector<message> link::take_messages() {
  return std::exchange(messages_, {});
}

/// What is sealed is dropped once it is half of all, so no byte is moved often.
void link::seal(std::size_t bytes_max) {
  const auto next = std::string_view{output_}.substr(unsealed_from_, bytes_max);
  // A failure here is that of a session that has ended, and with it the link.
  static_cast<void>(tls_->write(next));
  unsealed_from_ += next.size();
  if (unsealed_from_ >= output_.size() / 2)
    output_.substr(std::exchange(unsealed_from_, 0)).swap(output_);
}

std::string link::take_output(std::size_t sealed_max) {
  if (tls_) {
    const bool has_ended = phase_ == link_phase::ended;
    if (tls_->established() && !output_.empty())
      seal(has_ended ? output_.size() : sealed_max);
    if (has_ended && tls_->established())
      tls_->close();
    tls_->take_output(sealed_);
  }
  auto& from = tls_ ? sealed_ : output_;
  taken_ += from.size();
  return std::exchange(from, {});
}

} // namespace quorate::wire
