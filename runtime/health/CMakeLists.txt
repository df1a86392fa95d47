# Decides what is wrong with the members, an application, its zones and its certificates.
quorate_runtime_sources(assessment.cpp certificate_counters.cpp readings.cpp replicas.cpp verdict.cpp)
