# Job queues. Code shared by nodes and clients:
quorate_runtime_sources(cron_search.cpp cron_syntax.cpp keys.cpp records.cpp schedule_firing.cpp schedule_rule.cpp time_zone.cpp transitions.cpp)
# Code that runs in the leader:
quorate_runtime_sources(dispatcher.cpp job_replies.cpp key_feed.cpp queue_assignment.cpp queue_dispatcher.cpp queue_index.cpp
                        queue_state.cpp recorded_results.cpp result_dropper.cpp watched_attempts.cpp)
