# A client's side of the protocol: leader, session, retries, watches, leases and locks.
quorate_runtime_sources(caller.cpp forwarding_routes.cpp leader_probe.cpp list_budget.cpp lock_queue_entry.cpp
                        range_cache.cpp keep_alive_scheduler.cpp replies.cpp requests.cpp watch_client.cpp caller_routing.cpp
                        corrected_clock.cpp)
