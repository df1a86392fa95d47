// The codec over every message: what goes in comes out, and nothing that comes in does harm.
#include "runtime/base/codec.hpp"

#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/raft.hpp"
#include "messages/store.hpp"
#include "tests/base/randomizer.hpp"
#include "tests/support/describer.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
namespace quorate::base {

namespace {

/// A value, as the disk and as people read it.
struct forms {
  std::string bytes;
  std::string words;
};

template <class T>
forms forms_of(const T& x) {
  return {encode(x), describe_fields(x)};
}

/// One message, its type forgotten: so each type is compiled once, and not once for each test.
struct message {
  const char* name;
  forms (*random)(base::random&);
  result<forms> (*decoded)(std::string_view);
};

template <class T>
constexpr message of(const char* name) {
  return {name, [](base::random& draw) { return forms_of(random_value<T>(draw)); },
          [](std::string_view bytes) -> result<forms> {
            auto x = decode<T>(bytes);
            if (!x)
              return x.error();
            return forms_of(*x);
          }};
}

const message messages[]{
  of<std::vector<error>>("errors"), // There is no result<error>.
  of<node_versions>("node_versions"),
  of<boot_number>("boot_number"),
  of<node_record>("node_record"),
  of<membership_policy>("membership_policy"),
  of<transition>("transition"),
  of<kv::precondition>("kv_precondition"),
  of<kv::put>("kv_put"),
  of<kv::erase>("kv_erase"),
  of<kv::write>("kv_write"),
  of<kv::write_result>("kv_write_result"),
  of<kv::open_session>("kv_open_session"),
  of<kv::session_write>("kv_session_write"),
  of<kv::command>("kv_command"),
  of<raft::replica>("raft_replica"),
  of<raft::configuration>("raft_configuration"),
  of<raft::log_position>("raft_log_position"),
  of<membership::operation>("membership_operation"),
  of<membership::cluster_identity>("membership_cluster_identity"),
  of<membership::delta>("membership_delta"),
  of<node_mail>("node_mail"),
  of<kv::request>("kv_request"),
  of<kv::reply>("kv_reply"),
  of<membership::reconfigure_request>("membership_reconfigure_request"),
  of<membership::reconfigure_reply>("membership_reconfigure_reply"),
  of<membership::provision_request>("membership_provision_request"),
  of<ops::provision_reply>("ops_provision_reply"),
  of<node_status>("node_status"),
  of<ops::joined_reply>("ops_joined_reply"),
  of<ops::nodes_reply>("ops_nodes_reply"),
  of<ops::question>("ops_question"),
  of<ops::question_reply>("ops_question_reply"),
  of<ops::transfer_request>("ops_transfer_request"),
  of<ops::transfer_reply>("ops_transfer_reply"),
};

class codec : public testing::TestWithParam<message> {
public:
  base::random draw{20'240'601};
};

TEST_P(codec, returns_what_was_encoded) {
  for (int i = 0; i < 1'000; ++i) {
    auto x = GetParam().random(draw);
    auto again = GetParam().decoded(x.bytes);
    ASSERT_TRUE(again) << to_string(again.error());
    EXPECT_EQ(again->bytes, x.bytes);
    EXPECT_EQ(again->words, x.words);
  }
}

TEST_P(codec, refuses_every_truncation) {
  for (int i = 0; i < 50; ++i) {
    auto bytes = GetParam().random(draw).bytes;
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      auto again = GetParam().decoded(std::string_view{bytes}.substr(0, size));
      ASSERT_FALSE(again) << again->words;
      EXPECT_EQ(again.error().code, errc::malformed);
    }
  }
}

TEST_P(codec, refuses_bytes_that_are_left_over) {
  auto again = GetParam().decoded(GetParam().random(draw).bytes + '\0');
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, errc::malformed);
}

TEST_P(codec, survives_garbage) {
  for (int i = 0; i < 10'000; ++i) {
    std::string bytes;
    // Small numbers are lengths, flags and indices: the garbage that gets furthest.
    for (auto left = draw.below(80); left > 0; --left)
      bytes += static_cast<char>(draw.chance(70) ? draw.below(4) : draw.next());
    auto found = GetParam().decoded(bytes);
    ASSERT_TRUE(found || found.error().code == errc::malformed);
    ASSERT_TRUE(!found || found->bytes == bytes) << "one value has two encodings";
  }
}

TEST_P(codec, survives_changed_bytes) {
  for (int i = 0; i < 2'000; ++i) {
    auto bytes = GetParam().random(draw).bytes;
    if (bytes.empty())
      return; // A struct without fields.
    bytes[draw.below(bytes.size())] = static_cast<char>(draw.next());
    auto found = GetParam().decoded(bytes);
    ASSERT_TRUE(!found || found->bytes == bytes) << "one value has two encodings";
  }
}

INSTANTIATE_TEST_SUITE_P(every, codec, testing::ValuesIn(messages),
                         [](const auto& one) { return std::string{one.param.name}; });

} // namespace

} // namespace quorate::base
