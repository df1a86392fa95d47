# A client's side of the protocol: leader, session, retries, watches, leases and locks.
quorate_runtime_sources(caller.cpp detours.cpp leader_probe.cpp lock_queue_entry.cpp
                        range_copy.cpp renewals.cpp replies.cpp requests.cpp watch_client.cpp ways.cpp)
