# The wire format between processes: frames, and the messages in them.
quorate_runtime_sources(connection_budget.cpp connection_quota.cpp forwarded_watches.cpp
                        forwarding.cpp frame.cpp handshake.cpp kinds.cpp late_fields.cpp link.cpp link_memory.cpp messages.cpp principals.cpp
                        pending_handshakes.cpp watch_frames.cpp)
