#include "web/base64.hpp"

#include <boost/beast/core/detail/base64.hpp>

namespace quorate::web {

std::string from_base64(std::string_view text) {
  std::string out(text.size(), '\0');
  out.resize(boost::beast::detail::base64::decode(out.data(), text.data(), text.size()).first);
  return out;
}

std::string to_base64(std::string_view bytes) {
  std::string out(boost::beast::detail::base64::encoded_size(bytes.size()), '\0');
  boost::beast::detail::base64::encode(out.data(), bytes.data(), bytes.size());
  return out;
}

} // namespace quorate::web
