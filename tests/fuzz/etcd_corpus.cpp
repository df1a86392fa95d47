// Databases as etcd has them, with pages so small that a few hundred bytes make a tree.
#include "runtime/backup/etcd/records.hpp"
#include "tests/backup/etcd_files.hpp"
#include "tests/fuzz/corpora.hpp"

namespace quorate::fuzz {

std::vector<std::string> etcd_corpus() {
  using namespace backup::etcd;
  constexpr std::size_t page_bytes = 80;
  backup::database keys{
    {names::meta, {{names::finished_compaction, bytes_of(position{revision{3}})}}}};
  for (std::uint64_t at = 2; at < 8; ++at)
    keys[names::keys][bytes_of(position{revision{at}, 0, at == 5})] = bytes_of(
      key_value{at % 2 == 0 ? "a" : "b", revision{2}, revision{at}, at, "value", lease_id{at / 6}});
  keys[names::leases][number_bytes(1)] = bytes_of(lease{lease_id{1}, 60});
  const backup::database users{
    {names::keys, {}},
    {names::meta, {}},
    {names::auth, {{names::auth_enabled, "\1"}, {names::auth_revision, number_bytes(7)}}},
    {names::users, {{"root", bytes_of(user{"root", "hash", {"r", "root"}})}}},
    {names::roles, {{"r", bytes_of(role{"r", {{auth::mode::write, {"a", "b"}}}})}}}};
  return {backup::file_of(keys, page_bytes), backup::file_of(users, page_bytes)};
}

} // namespace quorate::fuzz
