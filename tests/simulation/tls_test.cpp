// Mutual TLS under random faults.
#include "tests/simulation/stack_run.hpp"
#include "tests/support/temporary_directory.hpp"

#include <fstream>

namespace simulation_test {
namespace {

/// A CA and the files that it issues. Files are real, so each run of a seed has its own directory.
class test_ca {
public:
  explicit test_ca(const temporary_directory& parent) : directory_(parent / "XXXXXX") {
    EXPECT_NE(mkdtemp(directory_.data()), nullptr);
  }

  tls_options files_of(const std::string& name) const {
    const auto base = directory_ + '/' + name;
    return {base + ".ca", base + ".pem", base + ".key"};
  }

  /// Writes or replaces the files of `name`. Only `n1` to `n3` and `spare` are nodes.
  tls_options issue(const std::string& name, int days) const {
    const bool is_node = name[0] == 'n' || name == "spare";
    const auto role = is_node ? certificate_role::node : certificate_role::client;
    const auto issued = issue_certificate(ca_, {"quorate", role, name}, from_now(days)).value();
    auto files = files_of(name);
    replace_file(files.ca_file, ca_.certificate);
    replace_file(files.certificate_file, issued.certificate);
    replace_file(files.key_file, issued.key);
    return files;
  }

private:
  static certificate_validity from_now(int days) {
    return {std::time(nullptr), days};
  }

  static void replace_file(const std::string& path, const std::string& content) {
    std::ofstream{path + ".new"} << content;
    std::filesystem::permissions(path + ".new", std::filesystem::perms::owner_read);
    std::filesystem::rename(path + ".new", path);
  }

  std::string directory_;
  certificate_pem ca_ = make_ca("quorate", from_now(365)).value();
};

remote_cluster connect_with(simulation& world, const tls_options& files) {
  remote_options options{world.addresses()};
  options.tls = files;
  return remote_cluster::connect(options).value();
}

TEST(features, mutual_tls_survives_a_renewal_and_admits_only_valid_certificates) {
  const temporary_directory parent;
  expect_pass([&parent](simulation& world) {
    const test_ca ca{parent};
    for (const auto& name : stack_names)
      ca.issue(name, 1);
    write_record writes;
    stack_run stack{world};
    stack.start([&](node_options options) {
      const auto write = [&](client store) {
        stack.repeat(options.name, [&](int number) { return writes.put(store, number); });
      };
      options.tls = ca.files_of(options.name);
      options.insecure = false;
      if (options.name == "remote")
        write(connect_with(world, options.tls).client());
      else
        with_client(world, options, false, write);
    });
    auto expiring = connect_with(world, ca.issue("expiring", 1));
    world.run_with_faults(20s);
    for (const auto& name : stack_names)
      ca.issue(name, 30);
    sleep_for(2s);
    world.step_wall_clock(48h);
    world.run_with_faults(20s);
    stack.await_recovery();

    auto valid = connect_with(world, ca.issue("reader", 1));
    writes.check(valid.client());
    EXPECT_FALSE(expiring.client().put("refused", "expired"));
    EXPECT_FALSE(connect_with(world, {}).client().put("refused", "plain"));
    EXPECT_FALSE(valid.membership().set_target(5)) << "A client acts as an operator.";
    EXPECT_FALSE(valid.client().get("refused").value());
    stack.stop_all();
  });
}

} // namespace
} // namespace simulation_test
