#include "actors/durable/test_store.hpp"

#include "runtime/client/blocking_range.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

namespace quorate::api {

test_store::test_store() {
  store_.enable_history();
}

std::vector<kv::record> test_store::read(kv::key_range keys) const {
  std::vector<kv::record> out;
  const auto read_page = [this](const kv::range_request& x) {
    return kv::range_reply{store_.range(x.query).value(), store_.current_revision()};
  };
  const auto append = [&](const kv::range_reply& page) {
    out.insert(out.end(), page.range.records.begin(), page.range.records.end());
    return result<void>{};
  };
  client_side::for_each_page(read_page, txns::key_value_query(std::move(keys)), append).value();
  return out;
}

kv::store_reply test_store::serve(const sharding::request& request) {
  if (const auto* change = std::get_if<kv::change>(&request.content))
    return execute(*change);
  const auto& query = std::get<kv::store_request>(request.content);
  if (const auto* range = std::get_if<kv::range_request>(&query))
    return kv::range_reply{store_.range(range->query).value(), store_.current_revision()};
  return kv::txn_read_reply{
    store_.execute_read_only_txn(std::get<kv::txn_read_request>(query).transaction).value(),
    store_.current_revision()};
}

revision test_store::write(kv::txn_block block) {
  return execute(txns::single_block_txn(std::move(block))).at_revision;
}

void test_store::set_time(std::uint64_t wall_ms) {
  now_ms_ = wall_ms;
  while (!lease_expiries_.empty() && lease_expiries_.begin()->first <= now_ms_)
    execute(kv::lease_revocation{lease_expiries_.extract(lease_expiries_.begin()).mapped()});
  execute(kv::compaction{store_.current_revision()});
}

kv::change_result test_store::execute(const kv::change& change) {
  auto out = store_.execute(change);
  if (const auto* grant = std::get_if<kv::lease_grant>(&change))
    lease_expiries_.emplace(now_ms_ + grant->ttl_ms, grant->lease);
  if (const auto* transaction = std::get_if<kv::txn>(&change);
      transaction != nullptr && out.outcome == errc::none)
    for (const auto& block : transaction->blocks)
      for (const auto& step : block.then)
        if (const auto* written = std::get_if<kv::put_step>(&step))
          if (const auto* now = store_.find_content(written->key);
              now != nullptr && now->create_revision == out.at_revision)
            created_.push_back({written->key, written->value, out.at_revision, out.at_revision});
  return out;
}

} // namespace quorate::api
