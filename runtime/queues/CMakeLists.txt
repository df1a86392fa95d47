# Job queues. What nodes and clients share:
quorate_runtime_sources(cron_syntax.cpp keys.cpp records.cpp schedule_firing.cpp schedule_rule.cpp time_zone.cpp transitions.cpp)
# In the leader:
quorate_runtime_sources(dispatcher.cpp key_feed.cpp queue_dispatcher.cpp queue_index.cpp queue_state.cpp)
