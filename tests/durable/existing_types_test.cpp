// Types that compile without a codec either read back, or are refused.
#include "runtime/schema/stored_type.hpp"
#include "tests/durable/type_samples.hpp"

#include <boost/circular_buffer.hpp>
#include <boost/container/small_vector.hpp>
#if __has_include(<caf/meta/load_callback.hpp>)
#include <caf/error.hpp>
#include <caf/meta/load_callback.hpp>
#include <caf/meta/save_callback.hpp>
#include <caf/sec.hpp>
#endif

namespace foreign_types {

struct point {
  double x = 0;
  double length = 0;
};
struct history : std::vector<int> {
  long sum = 0;
};
enum class state { active };

} // namespace foreign_types

QUORATE_SCHEMA_FOR(foreign_types::point, "point", 1, x)
QUORATE_NOT_STORED_FOR(foreign_types::point, length)
QUORATE_RENAMED_FOR(foreign_types::point, left->x)
QUORATE_NOT_STORED_FOR(foreign_types::history, *this)
QUORATE_RENAMED_FOR(foreign_types::state, open->active)

namespace quorate::type_samples::existing {
namespace {

/// Returns why `join` refuses a state with such a field.
template <class T>
std::string problems_of() {
  const auto complete = durable::check_complete(detail::description_of<box<T>>());
  return complete ? "" : complete.error().message;
}

#if __has_include(<caf/meta/load_callback.hpp>)
struct money {
  long cents = 0;
};
template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, money& x) {
  long cents = 0;
  const auto save = [&] {
    cents = x.cents;
    return caf::error{};
  };
  const auto load = [&] {
    x.cents = cents;
    return cents < 0 ? caf::error{caf::sec::invalid_argument} : caf::error{};
  };
  return f(caf::meta::save_callback(save), cents, caf::meta::load_callback(load));
}

TEST(existing_types, run_the_callbacks_of_inspect) {
  EXPECT_EQ(read_back(money{450}).cents, 450);
  EXPECT_THAT(failure_of(from_request<money>(R"({"0":-1})")), HasSubstr("callback"));
}
#endif

struct percent {
  int value = 0;
};
template <class Inspector>
bool inspect(Inspector& f, percent& x) {
  return f.object(x).fields(f.field(
    "value", [&] { return x.value; }, [&](int y) { return (x.value = y) <= 100; }));
}

TEST(existing_types, report_the_refusal_of_a_setter) {
  EXPECT_THAT(failure_of(from_request<percent>(R"({"0":101})")), HasSubstr("setter"));
}

struct basket : std::vector<int> {
  long total = 0;
};
struct tags : std::set<int> {};
struct tray : boost::container::small_vector<int, 4> {
  long total = 0;
};
template <class Inspector>
bool inspect(Inspector& f, tray& x) {
  return f(x.total);
}

TEST(existing_types, refuse_a_container_with_more_than_its_elements) {
  EXPECT_THAT(problems_of<basket>(),
              HasSubstr("'basket' would be stored or sent, but not its other"));
  EXPECT_THAT(problems_of<tray>(), HasSubstr("its inspect"));
  EXPECT_EQ((problems_of<std::pair<tags, boost::container::small_vector<int, 4>>>()), "");
  EXPECT_EQ(fields::write_tagged(basket{{1, 2}, 3}).value(),
            fields::write_tagged(std::vector{1, 2}).value());
}

TEST(existing_types, keep_the_elements_of_a_circular_buffer_and_miss_its_capacity) {
  const boost::circular_buffer<long> recent(5, 2, 450);
  EXPECT_EQ(read_back(recent), recent);
  EXPECT_THAT(problems_of<boost::circular_buffer<long>>(), HasSubstr("its capacity"));
}

struct owned {
  long owner = 0;
  bool is_shared = false;
  QUORATE_SCHEMA("owned", 1, owner, is_shared)
};
struct marker {};
struct polymorphic {
  virtual ~polymorphic() = default;
};
template <class... Bases>
struct invoice : Bases... {
  int lines = 0;
  QUORATE_SCHEMA("invoice", 1, lines)
};
// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): each struct has its own schema.
struct partial : owned {
  int lines = 0;
  QUORATE_SCHEMA("partial", 1, owner, lines)
};
struct complete : owned {
  int lines = 0;
  QUORATE_SCHEMA("complete", 1, lines, owner, is_shared)
};
struct nesting : owned {
  int lines = 0;
  QUORATE_SCHEMA("nesting", 1, static_cast<owned&>(*this), lines)
};
// NOLINTEND(bugprone-derived-method-shadowing-base-method)

TEST(existing_types, refuse_a_schema_that_omits_the_fields_of_a_base_class) {
  EXPECT_THAT(problems_of<invoice<owned>>(), HasSubstr("'invoice' has a member that it doesn't"));
  EXPECT_NE(problems_of<partial>(), "");
  EXPECT_NE((problems_of<invoice<marker, owned>>()), "");
  EXPECT_NE((problems_of<invoice<polymorphic, owned>>()), "");
  EXPECT_NE(problems_of<invoice<std::vector<int>>>(), "");
  EXPECT_EQ((problems_of<std::tuple<complete, nesting, invoice<marker>, invoice<polymorphic>>>()),
            "");
}

class constructed {
public:
  explicit constructed(int first = 0) : count_(first) {
    // nop
  }
  QUORATE_SCHEMA("constructed", 1, count_)

private:
  int count_;
  std::string note_;
};
struct cached {
  int count = 0;
  std::string cache{};
  bool is_valid = false;
  QUORATE_SCHEMA("cached", 1, count)
  QUORATE_NOT_STORED(cache, is_valid)
};
struct half_declared {
  int count = 0;
  std::string cache{};
  std::string note{};
  QUORATE_SCHEMA("half_declared", 1, count)
  QUORATE_NOT_STORED(cache)
};
struct padded {
  explicit padded(char first = 0) : flag(first) {
    // nop
  }
  char flag;
  alignas(32) std::int64_t count = 0;
  QUORATE_SCHEMA("padded", 1, flag, count)
};
struct inspected_in_part {
  long listed = 0;
  long forgotten = 0;
};
template <class Inspector>
bool inspect(Inspector& f, inspected_in_part& x) {
  return f(x.listed);
}

TEST(existing_types, refuse_an_omitted_member_unless_it_is_declared) {
  EXPECT_THAT(problems_of<constructed>(), HasSubstr("QUORATE_NOT_STORED"));
  EXPECT_THAT(problems_of<half_declared>(), HasSubstr("'half_declared'"));
  EXPECT_THAT(problems_of<inspected_in_part>(), HasSubstr("'inspected_in_part'"));
  EXPECT_EQ(
    (problems_of<std::tuple<cached, padded, foreign_types::point, foreign_types::history>>()), "");
}

TEST(existing_types, declare_their_renames_from_outside) {
  EXPECT_EQ(detail::description_of<foreign_types::point>().layout, "S1{0}(left|x:d64)");
  EXPECT_EQ(detail::description_of<foreign_types::state>().layout, "i32(open|active:=0)");
}

} // namespace
} // namespace quorate::type_samples::existing
