// Gives the store of a simulated node the file operations of a real data directory.
#pragma once

#include "actors/process/simulation_hooks.hpp"
#include "runtime/storage/emulated_files.hpp"
#include "runtime/storage/paged_disk.hpp"

#include <memory>
#include <string>
#include <utility>

namespace quorate::api {

class simulated_disk final : public storage::store, public storage::paged_disk {
public:
  simulated_disk(const simulation_hooks& hooks, const std::string& data_dir)
    : hooks_(hooks),
      store_(hooks.open_disk(data_dir)) {}

  result<storage::recovered> load() override {
    return store_->load();
  }
  result<void> write(storage::write_batch batch) override {
    files_.resolve(batch);
    return store_->write(std::move(batch));
  }
  result<storage::write_sequence> sync() override {
    return store_->sync();
  }
  void abandon() override {
    store_->abandon();
  }

  result<storage::recovered> load_paged(const storage::paging_options& paging,
                                        storage::paged_contents& omitted) override {
    auto whole = load();
    return whole ? files_.open(std::move(*whole), paging, omitted) : whole;
  }
  storage::io_result execute(const storage::io_request& request) override {
    return files_.execute(request, storage::io_fault_of(hooks_.draw_file_fault()));
  }

private:
  const simulation_hooks& hooks_;
  std::shared_ptr<storage::store> store_;
  storage::emulated_files files_;
};

} // namespace quorate::api
