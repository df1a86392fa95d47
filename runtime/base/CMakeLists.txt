# Names, errors, checks, bounds, randomness, hashes and encodings: what every other room builds on.
quorate_runtime_sources(check.cpp decoder.cpp endpoint.cpp errors.cpp large_pages.cpp mutants.cpp names.cpp
                        succession.cpp tables/error_table.cpp tables/metrics.cpp tables/status_rows.cpp retirement.cpp)
