#include "web/base64.hpp"

#include <boost/beast/core/detail/base64.hpp>

namespace quorate::web {

std::string from_base64(std::string_view text) {
  std::string out(text.size(), '\0');
  out.resize(boost::beast::detail::base64::decode(out.data(), text.data(), text.size()).first);
  return out;
}

} // namespace quorate::web
