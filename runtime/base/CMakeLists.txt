# Names, errors, checks, limits, randomness, hashes and encodings, used by all other modules.
quorate_runtime_sources(check.cpp decoder.cpp endpoint.cpp errors.cpp large_pages.cpp mutants.cpp names.cpp
                        succession.cpp tables/error_table.cpp tables/metrics.cpp retirement.cpp
                        work_meter.cpp)
