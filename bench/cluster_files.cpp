#include "bench/cluster_files.hpp"

#include "quorate/certificates.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace quorate::bench {

namespace {

void write_owner_only_file(const std::string& path, const std::string& content) {
  const auto file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0 || ::write(file, content.data(), content.size()) < 0 || ::close(file) != 0)
    throw std::runtime_error{path + " can't be written"};
}

certificate_pem certificate_or_throw(result<certificate_pem> made) {
  if (!made)
    throw std::runtime_error{to_string(made.error())};
  return std::move(made).value();
}

} // namespace

scratch_directory::scratch_directory()
  : path_((std::filesystem::temp_directory_path() / "quorate-bench-XXXXXX").string()) {
  if (::mkdtemp(path_.data()) == nullptr)
    throw std::runtime_error{"no temporary directory"};
}

scratch_directory::~scratch_directory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::uint16_t find_free_port() {
  const auto socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  if (::bind(socket, reinterpret_cast<sockaddr*>(&address), size) != 0
      || ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0)
    throw std::runtime_error{"no free port"};
  ::close(socket);
  return ntohs(address.sin_port);
}

void write_certificates(const std::string& directory, const std::string& cluster_name,
                        const std::vector<std::string>& nodes) {
  const certificate_validity valid{static_cast<std::int64_t>(std::time(nullptr)), 2};
  const auto authority = certificate_or_throw(make_ca(cluster_name, valid));
  const auto issue = [&](certificate_role role, const std::string& name) {
    const auto made = certificate_or_throw(
      issue_certificate(authority, {cluster_name, role, name}, valid));
    const auto files = tls_files_of(directory, name);
    write_owner_only_file(files.certificate_file, made.certificate);
    write_owner_only_file(files.key_file, made.key);
  };
  write_owner_only_file(tls_files_of(directory, {}).ca_file, authority.certificate);
  for (const auto& each : nodes)
    issue(certificate_role::node, each);
  issue(certificate_role::operator_, "operator");
}

tls_options tls_files_of(const std::string& directory, const std::string& name) {
  const auto file = directory + '/' + name;
  return {directory + "/ca.pem", file + ".pem", file + ".key"};
}

} // namespace quorate::bench
