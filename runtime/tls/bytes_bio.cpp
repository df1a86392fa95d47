#include "runtime/tls/bytes_bio.hpp"

#include <openssl/bio.h>

#include <algorithm>

namespace quorate::tls {

namespace {

/// An empty buffer above this capacity is released; the largest TLS record is 16 KiB.
constexpr std::size_t idle_buffer_capacity_max = std::size_t{32} << 10;

bytes_pipe& pipe_of(BIO* bio) {
  return *static_cast<bytes_pipe*>(BIO_get_data(bio));
}

int bio_write_callback(BIO* bio, const char* bytes, std::size_t size, std::size_t* written) {
  pipe_of(bio).output.append(bytes, size);
  *written = size;
  return 1;
}

int bio_read_callback(BIO* bio, char* to, std::size_t size, std::size_t* read) {
  BIO_clear_retry_flags(bio);
  *read = pipe_of(bio).read(to, size);
  if (*read > 0)
    return 1;
  BIO_set_retry_read(bio);
  return 0;
}

long bio_control_callback(BIO*, int command, long, void*) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

/// Returns the BIO method table, which is created once and never freed.
BIO_METHOD* pipe_bio_method() {
  static auto* const instance = [] {
    auto* out = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "quorate bytes");
    if (out != nullptr
        && (BIO_meth_set_write_ex(out, bio_write_callback) != 1
            || BIO_meth_set_read_ex(out, bio_read_callback) != 1
            || BIO_meth_set_ctrl(out, bio_control_callback) != 1)) {
      BIO_meth_free(out);
      out = nullptr;
    }
    return out;
  }();
  return instance;
}

} // namespace

bio_ptr bytes_pipe::bio() {
  bio_ptr out{pipe_bio_method() != nullptr ? BIO_new(pipe_bio_method()) : nullptr};
  if (out) {
    BIO_set_data(out.get(), this);
    BIO_set_init(out.get(), 1);
  }
  return out;
}

void bytes_pipe::feed(std::string_view bytes) {
  if (read_offset_ > 0 && read_offset_ >= input_.size() / 2) {
    input_.erase(0, read_offset_);
    read_offset_ = 0;
  }
  input_ += bytes;
}

std::size_t bytes_pipe::read(char* to, std::size_t bytes) {
  const auto taken = std::min(bytes, input_.size() - read_offset_);
  std::copy_n(input_.begin() + static_cast<std::ptrdiff_t>(read_offset_), taken, to);
  read_offset_ += taken;
  if (read_offset_ == input_.size()) {
    read_offset_ = 0;
    input_.clear();
    if (input_.capacity() > idle_buffer_capacity_max)
      input_.shrink_to_fit();
  }
  return taken;
}

} // namespace quorate::tls
