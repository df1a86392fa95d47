#include "apps/quorate/serve_check.hpp"

#include "service/config_check.hpp"

#include <ostream>
#include <vector>

namespace quorate::app {

result<void> check_config(const serve_options& options, const etcd_server_checker& check_etcd,
                          std::ostream& out, std::ostream& err) {
  const service::process_config config{options.node, options.process};
  const bool has_etcd = options.process.etcd != "off";
  const auto valid = service::check_process_config(config);
  auto warnings = !valid     ? valid.error()
                  : has_etcd ? check_etcd(options)
                             : result<std::vector<setting_warning>>{std::vector<setting_warning>{}};
  if (!warnings)
    return warnings.error();
  warnings->insert(warnings->end(), options.warnings.begin(), options.warnings.end());
  service::print_process_config(config, out, err);
  for (const auto& note : *warnings)
    err << "warning: " << note.name << ": " << note.message << '\n';
  return {};
}

} // namespace quorate::app
