// All limits of the system, each with its reason. Unbounded growth is a bug.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::limits {

// -- keys and values: large enough for etcd and ZooKeeper workloads -------------------------------
/// Limits from feature level 3 on. etcd accepts requests of up to 1.5 MiB, and has no separate key
/// limit.
inline constexpr std::size_t key_bytes_max = std::size_t{1536} << 10;
inline constexpr std::size_t value_bytes_max = std::size_t{2} << 20;
/// Limits below feature level 3: members running 0.1.0 abort on larger sizes.
inline constexpr std::size_t legacy_key_bytes_max = 1024;
inline constexpr std::size_t legacy_value_bytes_max = std::size_t{1} << 20;
/// Payload of a log entry. A frame of 16 MiB holds it together with the append around it, whose
/// addresses and numbers take less than 1 KiB.
inline constexpr std::size_t entry_bytes_max = (std::size_t{16} << 20) - 1'024;
/// An encoded transaction. The rest of its entry is reserved for the name of the user.
inline constexpr std::size_t request_bytes_max = entry_bytes_max - 512;

// -- ranges, transactions and history -------------------------------------------------------------
/// Comparisons per transaction, and steps per branch. Matches etcd.
inline constexpr std::size_t txn_steps_max = 128;
/// Keys attached to one lease, or deleted at once by a transaction: tens of milliseconds per
/// replica. A transaction that only deletes a range runs incrementally and has no limit.
inline constexpr std::size_t keys_per_change_max = 100'000;
/// Size of one page of a range reply. A single record may exceed it.
inline constexpr std::size_t range_page_bytes = std::size_t{1} << 20;
/// Size of a transaction's reply, which isn't paginated.
inline constexpr std::size_t txn_reply_bytes_max = std::size_t{8} << 20;
/// Size of a transaction reply cached for retries. A larger reply is cached without its records.
inline constexpr std::size_t cached_reply_bytes_max = std::size_t{1} << 20;
/// Default history retention: minutes under heavy writes, days under light writes.
inline constexpr std::uint64_t history_bytes_default = std::uint64_t{64} << 20;
/// If no client watches or lists keys, history is limited to the data size divided by this, but
/// holds at least a few thousand changes. History enlarges snapshots, and thus the log between
/// them.
inline constexpr std::uint64_t unwatched_history_divisor = 4;
inline constexpr std::uint64_t unwatched_history_bytes_min = std::uint64_t{1} << 20;

/// On-disk history may use the file system's size divided by this. The log and snapshots have
/// priority.
inline constexpr std::uint64_t archive_disk_divisor = 10;
/// Concurrent range reads from on-disk history per node. Each holds one page in memory.
inline constexpr std::size_t archive_range_reads_max = 256;

/// Watches per node: ten times the need of a large service.
inline constexpr std::size_t watches_max = 100'000;
/// Bytes of event batches in flight to all watches of one connection.
inline constexpr std::size_t watcher_inflight_bytes_max = std::size_t{8} << 20;

// -- leases ---------------------------------------------------------------------------------------
/// With one lease per service instance, 100,000 leases are common.
inline constexpr std::size_t leases_max = 1'000'000;
/// Leases per keep-alive request: enough to renew all leases of a process at once.
inline constexpr std::size_t leases_per_keep_alive_max = 100'000;
/// A shorter lease could expire during a leader change or a pause of its holder.
inline constexpr std::uint64_t lease_ttl_ms_min = 1'000;
/// 285 years, as in etcd.
inline constexpr std::uint64_t lease_ttl_ms_max = 9'000'000'000'000;

// -- sharding -------------------------------------------------------------------------------------
/// Allows several shards each for 1,000 processes. The coordinator reads and writes one key per
/// shard.
inline constexpr std::uint32_t shards_max = 4'096;
/// Allows weights to be as fine-grained as one part per million.
inline constexpr std::uint32_t shard_weight_max = 1'000'000;
/// Fits an address, a version and a few labels. Every process reads the values of all processes.
inline constexpr std::size_t process_value_bytes_max = std::size_t{4} << 10;

/// Outbound calls in flight per process and shard set, and inbound calls running or queued per
/// caller. Each call represents a waiting user.
inline constexpr std::size_t calls_in_flight_max = 65'536;
/// Total size of the keys and inputs of calls in flight. Also limits a caller's unread replies.
inline constexpr std::size_t calls_in_flight_bytes_max = std::size_t{256} << 20;
/// Size of one shard call or reply. Fits the store's largest key and value.
inline constexpr std::size_t shard_call_bytes_max = std::size_t{4} << 20;

// -- durable entities -----------------------------------------------------------------------------

/// An entity's key, an idempotency key or a reminder's name: a long URL fits.
inline constexpr std::size_t durable_key_bytes_max = 4'096;
/// The messages and jobs of one handler call, which have to fit into one transaction.
inline constexpr std::size_t durable_outputs_max = 128;
inline constexpr std::size_t durable_output_bytes_max = std::size_t{4} << 20;
/// The reminders of one entity, which are stored and rewritten as one value.
inline constexpr std::size_t durable_reminders_max = 4'096;
inline constexpr std::size_t durable_reminder_bytes_max = std::size_t{1} << 20;

// -- job queues -----------------------------------------------------------------------------------
/// A job's value, and its result. Larger data belongs in keys of its own.
inline constexpr std::size_t job_bytes_max = std::size_t{1} << 20;
/// A job's name. A schedule appends `@` and up to 20 digits to its own name.
inline constexpr std::size_t job_name_bytes_max = 255 + 21;
/// The stored cause of a failure: a long stack trace fits.
inline constexpr std::size_t job_error_text_bytes_max = std::size_t{16} << 10;
/// Concurrent jobs of one worker, each on its own thread.
inline constexpr std::size_t job_concurrency_max = 10'000;
/// Results in one poll, and claims in one log entry: a few milliseconds on each replica.
inline constexpr std::size_t jobs_per_batch_max = 1'000;
/// A batch is closed when it reaches this size, so with its last job it stays below half an entry.
inline constexpr std::size_t job_batch_bytes = std::size_t{4} << 20;
/// How long the leader holds a poll. After a second, a client suspects that the leader has failed.
inline constexpr std::uint32_t poll_wait_ms_max = 750;
/// Workers of all queues, which the leader tracks: a hundred queues on a thousand processes.
inline constexpr std::size_t queue_workers_max = 100'000;
/// Queues in one page of a listing, and in the leader's metrics.
inline constexpr std::size_t queues_per_page_max = 1'000;
/// Backoffs, timeouts and retentions of jobs: a century, so that no sum of times overflows.
inline constexpr std::uint64_t job_duration_ms_max = 100ULL * 366 * 24 * 3'600 * 1'000;

// -- procedures: all writes wait while one runs ---------------------------------------------------
/// Procedures per node. A node sends all their names to the leader every second.
inline constexpr std::size_t procedures_max = 1'024;
/// Key reads and writes per procedure run, counting repeats: a few milliseconds.
inline constexpr std::size_t procedure_key_accesses_max = 10'000;
/// Keys per range read in a procedure.
inline constexpr std::size_t procedure_range_keys_max = 1'000;
/// Bytes of keys and values that one run reads. Equals the limit of a transaction's reply.
inline constexpr std::size_t procedure_read_bytes_max = txn_reply_bytes_max;
/// Bytes that one run writes: the largest key and value. Writes and reply together fit into a
/// request.
inline constexpr std::size_t procedure_write_bytes_max = key_bytes_max + value_bytes_max;
/// Size of a procedure's reply. A session caches twice as many replies as its client can await.
inline constexpr std::size_t procedure_reply_bytes_max = std::size_t{16} << 10;
/// Procedure calls queued at the leader, plus the writes queued after them: enough for all
/// in-flight requests of 128 clients.
inline constexpr std::size_t procedure_backlog_max = 16'384;
inline constexpr std::size_t procedure_backlog_bytes_max = std::size_t{64} << 20;

// -- auth: each snapshot writes this state in a single step ---------------------------------------
/// Limits users and roles separately: one per service of a large company.
inline constexpr std::size_t users_max = 10'000;
/// Authorizing a request may scan all of the user's roles.
inline constexpr std::size_t roles_per_user_max = 128;
inline constexpr std::size_t permissions_per_role_max = 1'024;
/// Size of either bound of a permission's key range.
inline constexpr std::size_t permission_key_bytes_max = std::size_t{4} << 10;
/// Total size of all users and roles.
inline constexpr std::size_t auth_state_bytes_max = std::size_t{16} << 20;
/// Simple tokens. At the limit, the token closest to expiry is evicted, and its client logs in
/// again.
inline constexpr std::size_t tokens_max = 65'536;
/// Longest time that an unused token stays valid.
inline constexpr std::uint64_t token_ttl_ms_max = 30ULL * 24 * 3'600 * 1'000;

// -- names and lists in membership ----------------------------------------------------------------
/// Every cluster view includes names and addresses, so they must be short.
inline constexpr std::size_t name_bytes_max = 255;
/// Largest target member count: more voters cost more than their fault tolerance is worth.
/// messages/policy_table.hpp has the ranges of the other settings.
inline constexpr std::uint32_t members_max = 9;
/// Rows in the nodes config, one per node that wasn't removed. Allows ten processes with 10,000
/// nodes each. Every snapshot and every new leader's controller copies all rows: 60 MB with
/// maximum-length names and addresses.
inline constexpr std::size_t nodes_max = 100'000;
/// Rows per reply: at most 600 KB, so that heartbeats on the same connection aren't delayed.
inline constexpr std::size_t node_rows_per_page_max = 1'000;
/// Nodes named in one query. Operators type these names by hand.
inline constexpr std::size_t nodes_per_query_max = 64;
/// Registrations batched into one log entry, which typically stays below a few hundred KiB.
inline constexpr std::size_t registrations_per_entry_max = 1'024;
/// Queued registrations (about 50 MB): all nodes of a cluster may start at once. Beyond the limit,
/// nodes back off and retry.
inline constexpr std::size_t registrations_waiting_max = nodes_max;
/// Queued operator requests for membership changes; operators are few.
inline constexpr std::size_t queued_operator_intents_max = 1'024;
/// Callers waiting for one node to join: typically only a service and its tests.
inline constexpr std::size_t join_waiters_max = 1'024;
/// Longest pause of automation, so that a forgotten pause blocks replacements for at most a day.
/// Permanent changes belong in the policy.
inline constexpr std::uint64_t automation_pause_ms_max = 24ULL * 3'600 * 1'000;
/// Transitions that are remembered with their op ids.
inline constexpr std::size_t transition_history_max = 256;
/// Batches of registrations that are remembered.
inline constexpr std::size_t registration_history_max = 64;
/// Recent refusals that a leader retains for queries.
inline constexpr std::size_t refusals_retained_max = 256;
/// Rate limit for the refusals that a node reports to its service. A refused joiner keeps retrying,
/// and would flood the log.
inline constexpr std::size_t refusals_reported_per_second_max = 10;
/// Removed nodes whose name and reason are remembered; older ones are known by their ids alone.
inline constexpr std::size_t node_tombstones_max = 1'000;

// -- consensus ------------------------------------------------------------------------------------
/// Appends in flight to one follower before the leader waits for a reply.
inline constexpr std::size_t inflight_messages_max = 64;
/// Bytes of appends in flight to one follower, which bounds the follower's mailbox.
inline constexpr std::size_t inflight_bytes_max = std::size_t{16} << 20;
/// Appends sent to one follower in one burst. A full append takes about 4 ms, during which writers
/// wait. The follower's replies trigger further appends.
inline constexpr std::size_t appends_per_burst_max = 4;
/// Writes in flight per storage: enough to keep it busy, few enough to form batches.
inline constexpr std::size_t writes_in_flight_max = 4;
/// Bytes in one append: one large value must fit, and the receiver's mailbox stays small.
inline constexpr std::size_t append_bytes_max = std::size_t{1} << 20;
/// Size of a snapshot chunk: smaller than an append, so that heartbeats aren't delayed for long.
inline constexpr std::size_t snapshot_chunk_bytes = std::size_t{256} << 10;
/// Parts of a snapshot in flight to one peer: a MiB keeps a fast link busy and a mailbox small.
inline constexpr std::size_t snapshot_chunks_in_flight_max = 4;
/// Highest configurable memory limit. Data counts twice, so this allows 4 GiB of keys and values.
inline constexpr std::uint64_t memory_limit_bytes_max = std::uint64_t{8} << 30;
/// Largest snapshot that a peer may announce; it is assembled in memory. Fits 4 GiB of data, plus
/// 256 MiB for the nodes table, internal keys, and writes in flight when the limit was reached.
inline constexpr std::size_t snapshot_bytes_max = memory_limit_bytes_max / 2
                                                  + (std::size_t{256} << 20);
/// Entries in one append: bounds the work of one step.
inline constexpr std::size_t append_entries_max = 1'024;
/// Payload bytes that may be proposed and not yet committed.
inline constexpr std::size_t uncommitted_bytes_max = std::size_t{64} << 20;
/// Internal keys may exceed the memory limit by the limit divided by this, and by at least 4 MiB.
/// That fits 4,096 shards, 1,000 processes and their lists at a few hundred bytes each. A higher
/// limit suggests a larger cluster.
inline constexpr std::uint64_t internal_keys_memory_divisor = 64;
inline constexpr std::uint64_t internal_keys_memory_bytes_min = std::uint64_t{4} << 20;
/// How far data may exceed the memory limit while a transaction may still write as much as it
/// deletes. The leader checks the applied state, so several in-flight transactions may count the
/// same deletion. Equals one window of uncommitted writes, since data counts twice.
inline constexpr std::uint64_t memory_overshoot_bytes_max = std::uint64_t{2}
                                                            * uncommitted_bytes_max;
/// Linearizable reads waiting for the quorum to confirm leadership.
inline constexpr std::size_t reads_waiting_max = 65'536;
/// Messages that wait for a write to become durable; the inflight windows keep it far below.
inline constexpr std::size_t messages_awaiting_sync_max = 65'536;

// -- sessions -------------------------------------------------------------------------------------
/// Open sessions. At the limit, the longest-idle session is evicted.
inline constexpr std::size_t sessions_max = 10'000;
/// Replies that a session caches for retries. Also bounds a client's writes in flight.
inline constexpr std::size_t session_replies_max = 256;
/// Idle timeout of a session, in log time.
inline constexpr std::uint64_t session_idle_ms_max = 3'600'000;

// -- the wire: connections between processes ------------------------------------------------------
/// Payload of a frame. The largest is the unpaginated nodes table that builds before feature level
/// 3 request: 7 MB for 10,000 maximum-length rows. A larger reply fails with `answer_too_long`.
inline constexpr std::size_t frame_payload_bytes_max = std::size_t{16} << 20;
static_assert(entry_bytes_max < frame_payload_bytes_max);
/// Payload of a frame with a message between nodes. Releases up to 0.3.0 appended entries of up to
/// 64 MiB, and a log that contains such an entry must still be replicated.
inline constexpr std::size_t node_message_payload_bytes_max = std::size_t{65} << 20;
/// A peer that announces a smaller frame is refused: the longest key and value have to fit.
inline constexpr std::size_t frame_payload_bytes_min = std::size_t{5} << 20;
/// Payload of a frame before the handshake. The hello is below 1 KiB; the rest is reserved for
/// future fields.
inline constexpr std::size_t hello_payload_bytes_max = std::size_t{4} << 10;
/// Bytes in flight to one peer: a leader's append window plus one maximum-size frame.
inline constexpr std::size_t link_window_bytes = inflight_bytes_max + frame_payload_bytes_max;

// -- open files: docs/operating.md has the sum -----------------------------------------------------
/// File descriptors not available for inbound connections. The storage engine uses up to 80: 64
/// tables (`max_open_files`), logs, the manifest and a snapshot. The rest are for outbound
/// connections, certificates, DNS queries and the embedding service.
inline constexpr std::size_t reserved_descriptors = 256;
/// Connection slots reserved for nodes on the cluster port. Members need a handful; the rest are
/// for non-members, which send occasional heartbeats.
inline constexpr std::size_t node_connection_slots = 1'024;
/// Connection slots reserved for operators and monitoring scripts.
inline constexpr std::size_t operator_connection_slots = 64;
/// Slots for connections in their handshake. Each has a short timeout and costs a few kilobytes.
inline constexpr std::size_t handshake_slots = 256;
/// Client slots guaranteed on the cluster port, regardless of the load on other ports.
inline constexpr std::size_t client_connection_slots = 64;
/// Slots guaranteed for short requests on every other port, regardless of long-lived connections.
inline constexpr std::size_t short_request_slots = 64;

// -- TLS and certificates -------------------------------------------------------------------------
/// Size of a certificate or key file. Generated files are below 2 KiB, and a long chain is tens of
/// times larger.
inline constexpr std::size_t pem_bytes_max = std::size_t{256} << 10;
/// Certificates per PEM file.
inline constexpr std::size_t pem_certificates_max = 16;
/// Size of a peer's certificate chain, which arrives before the peer is authenticated.
inline constexpr std::size_t tls_chain_bytes_max = std::size_t{64} << 10;
/// Intermediate CAs between a certificate and the cluster's CA.
inline constexpr int tls_intermediate_cas_max = 3;
/// Bytes that a peer may send during the TLS handshake: a chain plus overhead.
inline constexpr std::size_t tls_handshake_bytes_max = std::size_t{128} << 10;
/// Longest certificate validity. A larger value suggests a wrong unit.
inline constexpr int certificate_days_max = 36'500;

// -- options --------------------------------------------------------------------------------------
/// Size of an options file: a thousand times the size needed to set every option.
inline constexpr std::size_t options_file_bytes_max = std::size_t{1} << 20;
/// Size of an option value or a line of an options file. Fits a full list of maximum-length seeds.
inline constexpr std::size_t option_bytes_max = std::size_t{32} << 10;
/// Linux's PATH_MAX.
inline constexpr std::size_t path_bytes_max = 4'096;
/// Seed addresses. Each is tried, and one responding seed is enough to find the cluster.
inline constexpr std::size_t seeds_max = 64;
/// Actor scheduler threads: more than any machine's processor count.
inline constexpr std::size_t worker_threads_max = 1'024;

// -- decoding -------------------------------------------------------------------------------------
/// Elements in one decoded list, whatever its header announces.
inline constexpr std::size_t decoded_elements_max = std::size_t{1} << 20;
/// Bytes in one decoded string.
inline constexpr std::size_t decoded_string_bytes_max = std::size_t{64} << 20;

} // namespace quorate::limits
