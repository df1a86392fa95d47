// The static files of the live dashboard, embedded at build time.
#pragma once

#include <string_view>
#include <vector>

namespace quorate::service {

struct page_file {
  std::string_view name; ///< The file name, such as `page.js`.
  std::string_view text;
};

const std::vector<page_file>& page_files();

} // namespace quorate::service
