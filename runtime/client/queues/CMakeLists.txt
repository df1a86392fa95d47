# The worker of a job queue.
quorate_runtime_sources(fallback_poller.cpp queue_worker.cpp queue_worker_commits.cpp)
