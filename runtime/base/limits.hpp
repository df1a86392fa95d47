// All limits of the system, each with its reason. Unbounded growth is a bug.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::limits {

// -- keys and values: large enough for etcd and ZooKeeper workloads -------------------------------
/// Maximum key and value sizes. For comparison, etcd accepts requests of up to 1.5 MiB, and has no
/// separate key limit.
inline constexpr std::size_t key_bytes_max = std::size_t{1536} << 10;
inline constexpr std::size_t value_bytes_max = std::size_t{2} << 20;
/// Maximum payload of a log entry. The entry must fit into a 16 MiB frame together with the other
/// fields of its append message, which take less than 1 KiB.
inline constexpr std::size_t entry_bytes_max = (std::size_t{16} << 20) - 1'024;
/// Maximum size of an encoded transaction. The rest of the log entry is reserved for the user name.
inline constexpr std::size_t request_bytes_max = entry_bytes_max - 512;

// -- ranges, transactions and history -------------------------------------------------------------
/// Maximum number of comparisons per transaction, and of operations per branch. Matches etcd.
inline constexpr std::size_t txn_steps_max = 128;
/// Maximum number of keys attached to one lease, or deleted by one transaction. Deleting that many
/// keys blocks other writes for tens of milliseconds. A transaction that only deletes a range has
/// no limit.
inline constexpr std::size_t keys_per_change_max = 100'000;
/// The comparisons, filters and sorts of a transaction that writes may scan this many keys more
/// than the store has. Later writes wait for the scans, which take about a second at the limit.
inline constexpr std::uint64_t txn_scanned_keys_max = 10'000'000;
/// Maximum number of unfinished reads per node, and the size of their partial results above which
/// only the oldest read proceeds.
inline constexpr std::size_t sliced_reads_max = 4'096;
inline constexpr std::size_t sliced_reads_bytes_max = std::size_t{32} << 20;
/// An unfinished read keeps later changes in memory even if they are compacted. The read fails once
/// this many bytes have been written since its start.
inline constexpr std::uint64_t sliced_read_pinned_bytes_max = std::uint64_t{64} << 20;
/// Size of one page of a range reply. A single record may exceed it.
inline constexpr std::size_t range_page_bytes = std::size_t{1} << 20;
/// Maximum size of a transaction's reply, which isn't paginated.
inline constexpr std::size_t txn_reply_bytes_max = std::size_t{8} << 20;
/// Maximum size of a transaction reply cached for retries. A larger reply is cached without its
/// records.
inline constexpr std::size_t cached_reply_bytes_max = std::size_t{1} << 20;
/// Default size of the retained history. It covers minutes of heavy writes, or days of light
/// writes.
inline constexpr std::uint64_t history_bytes_default = std::uint64_t{64} << 20;
/// While no client watches or lists keys, the history is limited to the data size divided by this
/// divisor. The minimum below still fits a few thousand changes. A short history keeps snapshots
/// small, and with them the log that accumulates between snapshots.
inline constexpr std::uint64_t unwatched_history_divisor = 4;
inline constexpr std::uint64_t unwatched_history_bytes_min = std::uint64_t{1} << 20;

/// The on-disk history may use at most the file system's size divided by this divisor. The log and
/// snapshots take priority for disk space.
inline constexpr std::uint64_t archive_disk_divisor = 10;
/// Maximum number of concurrent range reads from a node's on-disk history. Each read holds one page
/// of results in memory.
inline constexpr std::size_t archive_range_reads_max = 256;

/// Maximum number of watches per node: ten times as many as a large service needs.
inline constexpr std::size_t watches_max = 100'000;
/// Maximum total size of the event batches in flight to the watches of one connection.
inline constexpr std::size_t watcher_inflight_bytes_max = std::size_t{8} << 20;

// -- leases ---------------------------------------------------------------------------------------
/// Maximum number of leases. Deployments with one lease per service instance commonly have 100,000.
inline constexpr std::size_t leases_max = 1'000'000;
/// Maximum number of leases in one keep-alive request: enough to renew all leases of a process
/// together.
inline constexpr std::size_t leases_per_keep_alive_max = 100'000;
/// Minimum lease TTL. A shorter lease could expire during a leader change or a pause of its holder.
inline constexpr std::uint64_t lease_ttl_ms_min = 1'000;
/// Maximum lease TTL: 285 years, as in etcd.
inline constexpr std::uint64_t lease_ttl_ms_max = 9'000'000'000'000;

// -- sharding -------------------------------------------------------------------------------------
/// Maximum number of shards per set. It gives 1,000 processes several shards each, and bounds the
/// work of the coordinator, which reads and writes one key per shard.
inline constexpr std::uint32_t shards_max = 4'096;
/// Maximum weight for shard allocation. It allows ratios as fine-grained as one part per million.
inline constexpr std::uint32_t shard_weight_max = 1'000'000;
/// Maximum size of the value that a process publishes about itself, such as an address, a version
/// and a few labels. The limit is small because every process reads the values of all processes.
inline constexpr std::size_t process_value_bytes_max = std::size_t{4} << 10;

/// Maximum number of shard calls that a process has in flight per shard set. The same limit applies
/// to the running and queued calls received from one caller.
inline constexpr std::size_t calls_in_flight_max = 65'536;
/// Maximum total size of the keys and inputs of shard calls in flight. Also limits the replies that
/// a caller hasn't read yet.
inline constexpr std::size_t calls_in_flight_bytes_max = std::size_t{256} << 20;
/// Maximum size of one shard call or reply: enough for the store's largest key and value.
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
/// The rows of one durable entity, in all of its tables. The bytes include the keys.
inline constexpr std::size_t durable_rows_max = 1'000'000;
inline constexpr std::size_t durable_rows_bytes_max = std::size_t{64} << 20;
/// One row's encoded key, and its value, which must fit into a reply.
inline constexpr std::size_t durable_row_key_bytes_max = 1'024;
inline constexpr std::size_t durable_row_bytes_max = std::size_t{512} << 10;
/// This many writes of rows count as one of the `durable_outputs_max`.
inline constexpr std::size_t durable_row_writes_per_output = 4;

// -- job queues -----------------------------------------------------------------------------------
/// Maximum size of a job's value, and of its result. Store larger data under separate keys.
inline constexpr std::size_t job_bytes_max = std::size_t{1} << 20;
/// Maximum length of a job's name. A scheduled job is named after its schedule (255 bytes), plus
/// `@` and up to 20 digits.
inline constexpr std::size_t job_name_bytes_max = 255 + 21;
/// Maximum size of the error text stored for a failed job: enough for a long stack trace.
inline constexpr std::size_t job_error_text_bytes_max = std::size_t{16} << 10;
/// Maximum number of jobs that one worker runs concurrently, each on its own thread.
inline constexpr std::size_t job_concurrency_max = 10'000;
/// Maximum number of job results in one poll request, and of job claims in one log entry. A replica
/// applies such a batch in a few milliseconds.
inline constexpr std::size_t jobs_per_batch_max = 1'000;
/// No more jobs are added to a batch once it reaches this size. Even with the job that crosses the
/// limit, the batch stays below half of `entry_bytes_max`.
inline constexpr std::size_t job_batch_bytes = std::size_t{4} << 20;
/// Maximum time for which the leader keeps a worker's long poll open. It must be below one second,
/// after which the client suspects that the leader has failed.
inline constexpr std::uint32_t poll_wait_ms_max = 750;
/// Maximum number of workers that the leader tracks across all queues: enough for 100 queues on
/// 1,000 processes.
inline constexpr std::size_t queue_workers_max = 100'000;
/// Maximum number of queues in one page of a listing, and in the leader's metrics.
inline constexpr std::size_t queues_per_page_max = 1'000;
/// Upper limit for a job's backoff, timeout and retention. A century is small enough that adding
/// such durations never overflows.
inline constexpr std::uint64_t job_duration_ms_max = 100ULL * 366 * 24 * 3'600 * 1'000;

// -- procedures (a running procedure blocks all writes) -------------------------------------------
/// Maximum number of procedures per node. The limit is small because a node sends all procedure
/// names to the leader every second.
inline constexpr std::size_t procedures_max = 1'024;
/// Maximum number of key reads and writes per procedure run, including repeated accesses. That many
/// take a few milliseconds.
inline constexpr std::size_t procedure_key_accesses_max = 10'000;
/// Maximum number of keys that one range read in a procedure returns.
inline constexpr std::size_t procedure_range_keys_max = 1'000;
/// Maximum size of the keys and values that one procedure run reads.
inline constexpr std::size_t procedure_read_bytes_max = txn_reply_bytes_max;
/// Maximum size of one procedure run's writes: enough for the largest key and value. The writes and
/// the reply together stay within `request_bytes_max`.
inline constexpr std::size_t procedure_write_bytes_max = key_bytes_max + value_bytes_max;
/// Maximum size of a procedure's reply. At this size, a session can still cache twice as many
/// replies as its client has requests in flight.
inline constexpr std::size_t procedure_reply_bytes_max = std::size_t{16} << 10;
/// Maximum number of procedure calls queued at the leader, including the writes queued after them:
/// enough for all in-flight requests of 128 clients.
inline constexpr std::size_t procedure_backlog_max = 16'384;
inline constexpr std::size_t procedure_backlog_bytes_max = std::size_t{64} << 20;

// -- auth (kept small, because snapshots don't write it incrementally) ----------------------------
/// Maximum number of users, and also of roles: enough for one per service of a large company.
inline constexpr std::size_t users_max = 10'000;
/// Maximum number of roles per user. The limit is small because authorizing a request may scan all
/// of the user's roles.
inline constexpr std::size_t roles_per_user_max = 128;
inline constexpr std::size_t permissions_per_role_max = 1'024;
/// Maximum size of the start or end key of a permission's range.
inline constexpr std::size_t permission_key_bytes_max = std::size_t{4} << 10;
/// Maximum total size of all users and roles.
inline constexpr std::size_t auth_state_bytes_max = std::size_t{16} << 20;
/// Maximum number of simple (non-JWT) auth tokens. At the limit, the token closest to expiry is
/// evicted, and its client must log in again.
inline constexpr std::size_t tokens_max = 65'536;
/// Longest time that an unused token stays valid.
inline constexpr std::uint64_t token_ttl_ms_max = 30ULL * 24 * 3'600 * 1'000;

// -- names and lists in membership ----------------------------------------------------------------
/// Maximum length of a name or address. The limit is small because every cluster view includes
/// names and addresses.
inline constexpr std::size_t name_bytes_max = 255;
/// Largest target member count: more voters cost more than their fault tolerance is worth.
/// messages/policy_table.hpp has the ranges of the other settings.
inline constexpr std::uint32_t members_max = 9;
/// Maximum number of registered nodes: enough for ten processes with 10,000 nodes each. Every
/// snapshot and every new leader's controller copies the whole node table, which takes 60 MB with
/// maximum-length names and addresses.
inline constexpr std::size_t nodes_max = 100'000;
/// Maximum number of node table rows per reply. That is at most 600 KB, so heartbeats on the same
/// connection aren't delayed.
inline constexpr std::size_t node_rows_per_page_max = 1'000;
/// Maximum number of nodes that one query names. A small limit suffices, because operators type the
/// names by hand.
inline constexpr std::size_t nodes_per_query_max = 64;
/// Maximum number of node registrations batched into one log entry. Such an entry typically stays
/// below a few hundred KiB.
inline constexpr std::size_t registrations_per_entry_max = 1'024;
/// Maximum number of queued node registrations (about 50 MB): enough for all nodes of a cluster to
/// start together. Beyond the limit, nodes back off and retry.
inline constexpr std::size_t registrations_waiting_max = nodes_max;
/// Maximum number of queued membership change requests. Only operators send them, so a small limit
/// suffices.
inline constexpr std::size_t queued_operator_intents_max = 1'024;
/// Maximum number of callers that wait for one node to join. Typically only the embedding service
/// or its tests wait.
inline constexpr std::size_t join_waiters_max = 1'024;
/// Maximum time for which automatic membership changes can be paused, so that a forgotten pause
/// blocks node replacement for at most a day. To disable automation permanently, change the policy.
inline constexpr std::uint64_t automation_pause_ms_max = 24ULL * 3'600 * 1'000;
/// Maximum number of past membership transitions that are retained, with their operation ids.
inline constexpr std::size_t transition_history_max = 256;
/// Maximum number of past batches of node registrations that are retained.
inline constexpr std::size_t registration_history_max = 64;
/// Maximum number of recently refused requests that a leader retains for operators to query.
inline constexpr std::size_t refusals_retained_max = 256;
/// Rate limit for reporting refused requests to the embedding service. A node that is refused when
/// joining keeps retrying, and would otherwise flood the log.
inline constexpr std::size_t refusals_reported_per_second_max = 10;
/// Maximum number of removed nodes for which the name and the removal reason are retained. For
/// nodes removed earlier, only the id is known.
inline constexpr std::size_t node_tombstones_max = 1'000;

// -- consensus ------------------------------------------------------------------------------------
/// Maximum number of append messages in flight to one follower before the leader waits for a reply.
inline constexpr std::size_t inflight_messages_max = 64;
/// Maximum total size of the append messages in flight to one follower. Bounds the follower's
/// mailbox.
inline constexpr std::size_t inflight_bytes_max = std::size_t{16} << 20;
/// Maximum number of append messages sent to one follower in one burst. Sending a full message
/// delays writes by about 4 ms. The follower's replies trigger further messages.
inline constexpr std::size_t appends_per_burst_max = 4;
/// Maximum number of disk writes in flight per node: enough to keep the disk busy, and few enough
/// that later writes accumulate into batches.
inline constexpr std::size_t writes_in_flight_max = 4;
/// Size limit of one append message: enough for a large value, yet small enough to bound the
/// receiver's mailbox.
inline constexpr std::size_t append_bytes_max = std::size_t{1} << 20;
/// Size of a snapshot chunk: smaller than an append, so that heartbeats aren't delayed for long.
inline constexpr std::size_t snapshot_chunk_bytes = std::size_t{256} << 10;
/// Maximum number of snapshot chunks in flight to one peer. Their total of 1 MiB keeps a fast link
/// busy without filling the peer's mailbox.
inline constexpr std::size_t snapshot_chunks_in_flight_max = 4;
/// Highest configurable memory limit.
inline constexpr std::uint64_t memory_limit_bytes_max = std::uint64_t{1} << 40;
/// Highest effective memory limit while a member or learner holds whole snapshots in memory. Data
/// is then counted twice, so this allows 4 GiB of keys and values.
inline constexpr std::uint64_t doubled_memory_limit_bytes_max = std::uint64_t{8} << 30;
/// Largest snapshot that is assembled in memory. Fits 4 GiB of data, plus 256 MiB for the nodes
/// table, internal keys, and writes in flight when the limit was reached.
inline constexpr std::size_t snapshot_bytes_max = doubled_memory_limit_bytes_max / 2
                                                  + (std::size_t{256} << 20);
/// Maximum number of entries in one append message, which bounds the time to process the message.
inline constexpr std::size_t append_entries_max = 1'024;
/// Maximum total payload of the entries that are proposed but not yet committed.
inline constexpr std::size_t uncommitted_bytes_max = std::size_t{64} << 20;
/// Writes of internal keys may exceed the memory limit by a reserve: the limit divided by this
/// divisor, but at least 4 MiB. The minimum fits the keys of 4,096 shards and 1,000 processes at a
/// few hundred bytes each. The reserve scales because a higher limit suggests a larger cluster.
inline constexpr std::uint64_t internal_keys_memory_divisor = 64;
inline constexpr std::uint64_t internal_keys_memory_bytes_min = std::uint64_t{4} << 20;
/// At the memory limit, a transaction may still write as much as it deletes, until the data exceeds
/// the limit by this amount. An excess can arise because the leader checks against the applied
/// state, so several in-flight transactions may get credit for the same deletion. The factor 2
/// accounts for the data's copy in the snapshot.
inline constexpr std::uint64_t memory_overshoot_bytes_max = std::uint64_t{2}
                                                            * uncommitted_bytes_max;
/// Maximum number of linearizable reads that wait for the quorum to confirm leadership.
inline constexpr std::size_t reads_waiting_max = 65'536;
/// Maximum number of outgoing messages held back until a write is durable. Flow control keeps the
/// actual number far lower.
inline constexpr std::size_t messages_awaiting_sync_max = 65'536;

// -- sessions -------------------------------------------------------------------------------------
/// Maximum number of open sessions. At the limit, the longest-idle session is evicted.
inline constexpr std::size_t sessions_max = 10'000;
/// Maximum number of replies that a session caches for retries. Also bounds a client's writes in
/// flight.
inline constexpr std::size_t session_replies_max = 256;
/// Sessions and their cached replies may use an eighth of the memory limit, within these bounds,
/// but never more than half. Beyond that, the longest-idle sessions are closed. The minimum exceeds
/// one session's cache.
inline constexpr std::uint64_t sessions_memory_bytes_min = std::uint64_t{6} << 20;
inline constexpr std::uint64_t sessions_memory_bytes_max = std::uint64_t{128} << 20;
/// Idle timeout of a session, measured by the timestamps in log entries.
inline constexpr std::uint64_t session_idle_ms_max = 3'600'000;

// -- the wire: connections between processes ------------------------------------------------------
/// Maximum payload of a frame. The whole node table takes 7 MB for 10,000 maximum-length rows. A
/// reply above the limit fails with `response_too_large`.
inline constexpr std::size_t frame_payload_bytes_max = std::size_t{16} << 20;
static_assert(entry_bytes_max < frame_payload_bytes_max);
/// Maximum payload of a frame that carries a message between nodes. Releases up to 0.3.0 appended
/// entries of up to 64 MiB, and a log that contains such an entry must still be replicated.
inline constexpr std::size_t node_message_payload_bytes_max = std::size_t{65} << 20;
/// A peer whose announced frame size limit is below this value is refused, because a frame must fit
/// the largest key and value.
inline constexpr std::size_t frame_payload_bytes_min = std::size_t{5} << 20;
/// Maximum payload of a frame before the handshake completes. The hello message is below 1 KiB; the
/// rest is reserved for future fields.
inline constexpr std::size_t hello_payload_bytes_max = std::size_t{4} << 10;
/// Maximum number of bytes in flight to one peer: a leader's append window plus one maximum-size
/// frame.
inline constexpr std::size_t link_window_bytes = inflight_bytes_max + frame_payload_bytes_max;

// -- file descriptors (docs/operating.md gives the total) -----------------------------------------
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
/// Connection slots reserved for short requests on each port except the cluster port. Long-lived
/// connections can't occupy these slots.
inline constexpr std::size_t short_request_slots = 64;

// -- TLS and certificates -------------------------------------------------------------------------
/// Maximum size of a certificate or key file. Files that quorate generates are below 2 KiB, and a
/// long certificate chain is tens of times larger.
inline constexpr std::size_t pem_bytes_max = std::size_t{256} << 10;
/// Maximum number of certificates per PEM file.
inline constexpr std::size_t pem_certificates_max = 16;
/// Maximum size of a peer's certificate chain. A limit is needed because the chain arrives before
/// the peer is authenticated.
inline constexpr std::size_t tls_chain_bytes_max = std::size_t{64} << 10;
/// Maximum number of intermediate CAs between a certificate and the cluster's CA.
inline constexpr int tls_intermediate_cas_max = 3;
/// Bytes that a peer may send during the TLS handshake: a chain plus overhead.
inline constexpr std::size_t tls_handshake_bytes_max = std::size_t{128} << 10;
/// Longest certificate validity. A larger value suggests a wrong unit.
inline constexpr int certificate_days_max = 36'500;

// -- options --------------------------------------------------------------------------------------
/// Maximum size of an options file: a thousand times the size needed to set every option.
inline constexpr std::size_t options_file_bytes_max = std::size_t{1} << 20;
/// Maximum size of an option value or a line of an options file: enough for the longest possible
/// list of seed addresses.
inline constexpr std::size_t option_bytes_max = std::size_t{32} << 10;
/// Linux's PATH_MAX.
inline constexpr std::size_t path_bytes_max = 4'096;
/// Maximum number of seed addresses. Few are needed, because one responding seed is enough to find
/// the cluster.
inline constexpr std::size_t seeds_max = 64;
/// Maximum number of actor scheduler threads: more than any machine's processor count.
inline constexpr std::size_t worker_threads_max = 1'024;

// -- decoding -------------------------------------------------------------------------------------
/// Maximum number of elements in a decoded list. A larger length prefix is rejected.
inline constexpr std::size_t decoded_elements_max = std::size_t{1} << 20;
/// Maximum size of a decoded string.
inline constexpr std::size_t decoded_string_bytes_max = std::size_t{64} << 20;

} // namespace quorate::limits
