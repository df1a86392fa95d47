#include "platform/rocksdb/log_check.hpp"

#include "platform/rocksdb/formats.hpp"
#include "runtime/storage/records.hpp"

#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace quorate::storage {

namespace {

using rocksdb::Slice;
using rocksdb::Status;

std::string_view to_string_view(const Slice& x) {
  return {x.data(), x.size()};
}

std::optional<std::uint64_t> write_number_of(std::string_view record) {
  const auto last = verify_and_decode<last_write_record>(last_write_key, record);
  return last ? std::optional{last->write_number} : std::nullopt;
}

/// Extracts a batch's first and last write number. They differ if a failed write was retried with
/// more data.
class write_number_reader final : public rocksdb::WriteBatch::Handler {
public:
  Status PutCF(std::uint32_t, const Slice& key, const Slice& value) override {
    if (to_string_view(key) != last_write_key)
      return Status::OK();
    if (const auto number = write_number_of(to_string_view(value))) {
      first_write_number = first_write_number != 0 ? first_write_number : *number;
      last_write_number = *number;
    }
    return Status::OK();
  }
  Status DeleteCF(std::uint32_t, const Slice&) override {
    return Status::OK();
  }
  Status DeleteRangeCF(std::uint32_t, const Slice&, const Slice&) override {
    return Status::OK();
  }

  std::uint64_t first_write_number = 0; ///< Zero if the batch contains no write number.
  std::uint64_t last_write_number = 0;
};

bool is_sst_file(std::string_view name) {
  constexpr std::string_view ending = ".sst";
  return name.size() > ending.size() && name.substr(name.size() - ending.size()) == ending;
}

/// Returns the write number in an SST file; zero if it has none or a crash left it incomplete;
/// nullopt if it is currently unreadable.
std::optional<std::uint64_t> last_write_number_in_sst(rocksdb::Env* env, const std::string& file) {
  rocksdb::Options options;
  options.env = env;
  rocksdb::SstFileReader reader{options};
  if (const auto s = reader.Open(file); !s.ok())
    return s.IsCorruption() && !is_newer_format(s.ToString()) ? std::optional<std::uint64_t>{0}
                                                              : std::nullopt;
  const std::unique_ptr<rocksdb::Iterator> at{reader.NewIterator({})};
  at->Seek(Slice{last_write_key.data(), last_write_key.size()});
  if (!at->Valid())
    return at->status().ok() ? std::optional<std::uint64_t>{0} : std::nullopt;
  return to_string_view(at->key()) == last_write_key
           ? write_number_of(to_string_view(at->value())).value_or(0)
           : 0;
}

} // namespace

rocksdb_log_check::rocksdb_log_check(rocksdb::Env* env, const std::string& directory) {
  std::vector<std::string> names;
  if (!env->GetChildren(directory, &names).ok())
    return; // No database yet, or `DB::Open` will report the error.
  const auto folder = directory + '/';
  for (const auto& name : names) {
    if (!is_sst_file(name))
      continue;
    const auto last = last_write_number_in_sst(env, folder + name);
    all_ssts_readable_ = all_ssts_readable_ && last;
    last_write_number_ = std::max(last_write_number_, last.value_or(0));
  }
}

const char* rocksdb_log_check::Name() const {
  return "quorate's check for missing logs";
}

rocksdb::WalFilter::WalProcessingOption rocksdb_log_check::LogRecordFound(
  unsigned long long, const std::string&, const rocksdb::WriteBatch& batch, rocksdb::WriteBatch*,
  bool*) {
  write_number_reader found;
  if (!all_ssts_readable_ || !batch.Iterate(&found).ok() || found.first_write_number == 0)
    return WalProcessingOption::kContinueProcessing; // No evidence of a gap.
  found_gap_ = found_gap_ || found.first_write_number > last_write_number_ + 1;
  if (found_gap_)
    return WalProcessingOption::kCorruptedRecord;
  last_write_number_ = std::max(last_write_number_, found.last_write_number);
  return WalProcessingOption::kContinueProcessing;
}

} // namespace quorate::storage
