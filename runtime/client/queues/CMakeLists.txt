# The producers and the worker of a job queue.
quorate_runtime_sources(invariants.cpp job_batch.cpp job_claimer.cpp queue_worker.cpp
                        queue_worker_commits.cpp)
