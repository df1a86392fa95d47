// PostgreSQL for the data of durable entities (docs/postgres.md). Link `quorate::postgres`.
//
//   quorate::durable_options options;
//   options.database = quorate::postgres::open("postgresql://app@db/shop").value();
#pragma once

#include <quorate/durable/database.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <memory>
#include <string>

namespace quorate::postgres {

/// Returns a database that connects on demand, and that several sets may share. `url` is a URL or a
/// list of keywords for libpq, whose environment variables and password file also apply.
///
/// Errors: `invalid_argument` if the URL is invalid, or libpq isn't installed.
QUORATE_EXPORT result<std::shared_ptr<entity_database>> open(const std::string& url);

} // namespace quorate::postgres
