// Seed corpus of etcd databases, with pages so small that a few hundred bytes form a tree.
#include "runtime/backup/etcd/records.hpp"
#include "tests/backup/etcd_files.hpp"
#include "tests/fuzz/corpora.hpp"

namespace quorate::fuzz {

std::vector<std::string> etcd_corpus() {
  using namespace backup::etcd;
  constexpr std::size_t page_bytes = 80;
  backup::bolt_contents keys{
    {names::meta, {{names::finished_compaction, encode_record(revision_key{revision{3}})}}}};
  for (std::uint64_t at = 2; at < 8; ++at)
    keys[names::keys][encode_record(revision_key{revision{at}, 0, at == 5})] = encode_record(
      key_value{at % 2 == 0 ? "a" : "b", revision{2}, revision{at}, at, "value", lease_id{at / 6}});
  keys[names::leases][encode_big_endian(1)] = encode_record(lease{lease_id{1}, 60});
  const backup::bolt_contents users{
    {names::keys, {}},
    {names::meta, {}},
    {names::auth, {{names::auth_enabled, "\1"}, {names::auth_revision, encode_big_endian(7)}}},
    {names::users, {{"root", encode_record(user{"root", "hash", {"r", "root"}})}}},
    {names::roles, {{"r", encode_record(role{"r", {{auth::mode::write, {"a", "b"}}}})}}}};
  return {backup::encode_bolt_file(keys, page_bytes), backup::encode_bolt_file(users, page_bytes)};
}

} // namespace quorate::fuzz
