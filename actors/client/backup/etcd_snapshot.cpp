#include "actors/client/backup/etcd_snapshot.hpp"

#include "quorate/access_control.hpp"
#include "quorate/node_options.hpp"
#include "actors/client/backup/backup_file.hpp"
#include "platform/descriptor.hpp"
#include "platform/process_memory.hpp"
#include "runtime/backup/etcd/records.hpp"
#include "runtime/backup/etcd/snapshot_export.hpp"
#include "runtime/backup/etcd/snapshot_import.hpp"
#include "runtime/machine/memory.hpp"

#include <fcntl.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

namespace quorate::backup {

namespace {

class sha256 {
public:
  static constexpr std::size_t digest_bytes = 32;

  sha256() : digest_context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
    ok_ = digest_context_ != nullptr
          && EVP_DigestInit_ex(digest_context_.get(), EVP_sha256(), nullptr) == 1;
  }

  void add(std::string_view x) {
    ok_ = ok_ && EVP_DigestUpdate(digest_context_.get(), x.data(), x.size()) == 1;
  }

  result<std::string> finish() {
    std::string out(digest_bytes, '\0');
    auto* const into = reinterpret_cast<unsigned char*>(out.data());
    if (!ok_ || EVP_DigestFinal_ex(digest_context_.get(), into, nullptr) != 1)
      return make_error(errc::tls_unusable, "OpenSSL has no SHA-256.");
    return out;
  }

private:
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> digest_context_;
  bool ok_ = false;
};

/// Random access to a regular file.
class snapshot_file {
public:
  explicit snapshot_file(const std::string& name)
    : file_(::open(name.c_str(), O_RDONLY | O_CLOEXEC)) {
    // nop
  }

  /// Appends `count` bytes at `offset` to `to`, as `bolt::byte_source` requires.
  result<void> read(std::uint64_t offset, std::size_t count, std::string& to) const {
    to.resize(to.size() + count);
    while (count > 0) {
      const auto got = ::pread(file_.get(), &to[to.size() - count], count,
                               static_cast<off_t>(offset));
      if (got == 0)
        return make_error(errc::malformed, "The file shrank while it was being read.");
      if (got < 0 && errno != EINTR)
        return make_error(errc::storage_unreadable,
                          "The file can't be read: " + std::generic_category().message(errno)
                            + '.');
      offset += static_cast<std::size_t>(std::max<ssize_t>(got, 0));
      count -= static_cast<std::size_t>(std::max<ssize_t>(got, 0));
    }
    return {};
  }

private:
  platform::descriptor file_;
};

/// Computes the database's SHA-256, and verifies it against the file's trailer if `has_sum`.
result<std::string> verify_checksum(const bolt::byte_source& from, std::uint64_t database_bytes,
                                    bool has_sum) {
  constexpr std::uint64_t piece_bytes = std::uint64_t{1} << 20;
  sha256 sum;
  std::string piece;
  for (std::uint64_t done = 0; done < database_bytes; done += piece_bytes) {
    if (auto read = from(done, std::min(piece_bytes, database_bytes - done), piece); !read)
      return read.error();
    sum.add(piece);
    piece.clear();
  }
  auto found = sum.finish();
  if (!found || !has_sum)
    return found;
  if (auto read = from(database_bytes, sha256::digest_bytes, piece); !read)
    return read.error();
  if (piece != *found)
    return make_error(errc::malformed,
                      "The file is damaged: its checksum doesn't match its content.");
  return found;
}

file_header make_backup_header(const machine::machine& state, std::string_view sum,
                               std::uint64_t file_bytes) {
  const auto part = [sum](std::size_t i) { return *etcd::decode_big_endian(sum.substr(8 * i, 8)); };
  file_header out;
  out.is_etcd_snapshot = true;
  out.image_bytes = file_bytes;
  out.source_metadata = state.snapshot_metadata();
  out.source_metadata.cluster_name = node_options{}.cluster_name;
  out.source_metadata.cluster = fingerprint{part(0), part(1)};
  out.source_metadata.state_hash = part(2);
  out.source_metadata.feature_level = membership::feature_level_min;
  return out;
}

void report_import_warnings(const etcd::import_result& snapshot,
                            const std::function<void(const std::string&)>& warn) {
  if (snapshot.keys_with_missing_lease != 0)
    warn(std::to_string(snapshot.keys_with_missing_lease)
         + " keys refer to a lease that the snapshot doesn't contain. They are restored without a "
           "lease.");
  for (const auto& [name, user] : snapshot.state.auth_registry().users())
    if (!user.password_hash.empty() && !password_hash::parse(user.password_hash))
      warn("The user " + name
           + " needs a new password: its hash isn't bcrypt's with a cost of 4 to " + "15.");
  if (snapshot.state.auth_registry().enabled())
    warn("Auth is enabled, so start the nodes with TLS: see docs/security.md.");
}

result<etcd_snapshot> verify_and_import_snapshot(const snapshot_file& file,
                                                 std::uint64_t file_bytes,
                                                 const restore_options& options) {
  constexpr std::uint64_t sector_bytes = 512; // Page sizes are multiples of this.
  const bool has_sum = file_bytes % sector_bytes == sha256::digest_bytes;
  const auto database_bytes = file_bytes - (has_sum ? sha256::digest_bytes : 0);
  std::uint64_t done = 0;
  const bolt::byte_source from = [&](std::uint64_t offset, std::size_t count, std::string& to) {
    done += count;
    if (options.progress)
      options.progress(std::min(done, 2 * file_bytes), 2 * file_bytes);
    return file.read(offset, count, to);
  };
  const auto layout = bolt::reader::layout_of(from, database_bytes);
  if (!layout)
    return layout.error();
  if (!has_sum && (!options.without_checksum || file_bytes % sector_bytes != 0))
    return make_error(
      errc::malformed,
      "The file doesn't end with a checksum, so it was truncated or extended. If it is "
      "the db file of a stopped etcd member, restore it with --without-checksum.");
  const auto sum = verify_checksum(from, database_bytes, has_sum);
  auto database = sum ? bolt::reader::open(from, *layout) : sum.error();
  if (!database)
    return database.error();
  const auto limit = options.memory_limit_bytes != 0
                       ? options.memory_limit_bytes
                       : machine::default_memory_limit(platform::process_memory_limit_bytes());
  auto found = etcd::import_snapshot(*database, {limit, options.nothing_followed});
  if (!found)
    return found.error();
  if (options.progress)
    // Report completion explicitly, because the import skips free pages and so reads fewer bytes
    // than estimated.
    options.progress(2 * file_bytes, 2 * file_bytes);
  if (options.warning)
    report_import_warnings(*found, options.warning);
  auto header = make_backup_header(found->state, *sum, file_bytes);
  header.created_ms = found->saved_at_ms;
  return etcd_snapshot{std::move(header), std::move(found->state)};
}

} // namespace

bool is_etcd_snapshot(const std::string& file) {
  std::error_code problem; // Only read regular files: reading a pipe would consume its data.
  std::string front;
  return std::filesystem::is_regular_file(file, problem)
         && snapshot_file{file}.read(0, bolt::page_header_bytes + sizeof bolt::magic, front)
         && bolt::has_bolt_magic(front);
}

fingerprint source_of_etcd_snapshot(const std::string& file) {
  const snapshot_file opened{file};
  const bolt::byte_source from = [&](std::uint64_t offset, std::size_t count, std::string& to) {
    return opened.read(offset, count, to);
  };
  std::error_code problem;
  const auto bytes = std::filesystem::file_size(file, problem);
  const auto layout = bolt::reader::layout_of(from, problem ? 0 : bytes);
  auto database = layout ? bolt::reader::open(from, *layout) : layout.error();
  return database ? etcd::read_source_cluster(*database) : fingerprint{};
}

result<etcd_snapshot> read_etcd_snapshot(const std::string& file, const restore_options& options) {
  std::error_code problem;
  const auto bytes = std::filesystem::file_size(file, problem);
  auto out = problem ? make_error(errc::storage_unreadable, problem.message() + '.')
                     : verify_and_import_snapshot(snapshot_file{file}, bytes, options);
  if (!out)
    return prepend_file_name(file, out.error());
  return out;
}

result<std::uint64_t> write_etcd_snapshot(std::string_view image, const file_header& header,
                                          const sink& output, const save_options& options) {
  const auto outline = machine::view_snapshot(image, options.with_history);
  if (!outline)
    return outline.error();
  const auto buckets = etcd::buckets_of(*outline, header.source_metadata.applied_index,
                                        header.created_ms, header.source_metadata.cluster);
  const auto layout = bolt::compute_layout(buckets);
  const auto total_bytes = layout.file_bytes() + sha256::digest_bytes;
  std::uint64_t done = 0;
  sha256 sum;
  const auto emit = [&](std::string_view bytes) {
    auto taken = output(bytes);
    if (taken && options.progress)
      options.progress(done += bytes.size(), total_bytes);
    return taken;
  };
  if (options.progress)
    options.progress(0, total_bytes);
  auto written = bolt::write(buckets, layout, [&](std::string_view pages) {
    sum.add(pages);
    return emit(pages);
  });
  const auto trailer = written ? sum.finish() : written.error();
  written = trailer ? emit(*trailer) : trailer.error();
  return written ? result<std::uint64_t>{total_bytes} : written.error();
}

} // namespace quorate::backup
