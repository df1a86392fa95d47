// Every bound of the system in one place, each with its reason. What grows without one is a bug.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorate::limits {

// -- keys and values: etcd's and ZooKeeper's users live within these ------------------------------
/// From feature level 3 on. etcd's users bring requests of up to 1.5 MiB, and there is no other
/// bound for a key.
inline constexpr std::size_t key_bytes_max = std::size_t{1536} << 10;
inline constexpr std::size_t value_bytes_max = std::size_t{2} << 20;
/// Below it: members of 0.1.0 abort on more.
inline constexpr std::size_t legacy_key_bytes_max = 1024;
inline constexpr std::size_t legacy_value_bytes_max = std::size_t{1} << 20;
/// Payload of a log entry. A frame of 16 MiB holds it together with the append around it, whose
/// addresses and numbers take less than 1 KiB.
inline constexpr std::size_t entry_bytes_max = (std::size_t{16} << 20) - 1'024;
/// An encoded transaction. The rest of its entry is reserved for the name of the user.
inline constexpr std::size_t request_bytes_max = entry_bytes_max - 512;

// -- ranges, transactions and history -------------------------------------------------------------
/// Comparisons, or steps of a branch, of one transaction: as many as etcd takes.
inline constexpr std::size_t txn_steps_max = 128;
/// Keys that hang on one lease, or that a transaction erases in one go: some ten milliseconds of
/// each replica. One that does nothing else erases any number, in steps.
inline constexpr std::size_t keys_per_change_max = 100'000;
/// Records in one answer, beyond which a range goes on in the next. A single one may be longer.
inline constexpr std::size_t range_page_bytes = std::size_t{1} << 20;
/// All that one transaction answers, which isn't cut into pages.
inline constexpr std::size_t txn_reply_bytes_max = std::size_t{8} << 20;
/// Of a transaction's answer, kept for a retry; a longer one loses its records.
inline constexpr std::size_t cached_reply_bytes_max = std::size_t{1} << 20;
/// History that is kept, if nobody wants another limit: minutes of busy writers, days of idle ones.
inline constexpr std::uint64_t history_bytes_default = std::uint64_t{64} << 20;
/// Where nobody watches or lists keys, it is this part of the data, but has some thousand changes:
/// snapshots have it, too, and the log that lies between them is longer by it.
inline constexpr std::uint64_t unwatched_history_divisor = 4;
inline constexpr std::uint64_t history_bytes_unwatched_min = std::uint64_t{1} << 20;

/// History on a node's disk takes this part of the file system at most, which is there for the log
/// and the snapshots first.
inline constexpr std::uint64_t archive_disk_divisor = 10;
/// Ranges that a node reads from there at a time: each has a page in memory.
inline constexpr std::size_t archive_range_reads_max = 256;

/// Watches of one node: ten times what large services have.
inline constexpr std::size_t watches_max = 100'000;
/// Batches under way to all watches of one connection.
inline constexpr std::size_t watcher_bytes_max = std::size_t{8} << 20;

// -- leases ---------------------------------------------------------------------------------------
/// A hundred thousand are usual where each service instance has one.
inline constexpr std::size_t leases_max = 1'000'000;
/// Leases that one request keeps alive: all of a process with many, at once.
inline constexpr std::size_t leases_per_keep_alive_max = 100'000;
/// A shorter one would end by a change of the leader, or a pause of its holder.
inline constexpr std::uint64_t lease_ttl_ms_min = 1'000;
/// As etcd's: 285 years.
inline constexpr std::uint64_t lease_ttl_ms_max = 9'000'000'000'000;

// -- work that processes share --------------------------------------------------------------------
/// Some for each of a thousand processes; whoever plans reads and writes a key for each.
inline constexpr std::uint32_t shards_max = 4'096;
/// As exact as anybody wants parts to be.
inline constexpr std::uint32_t shard_weight_max = 1'000'000;
/// An address, a version, a few labels: all processes read it of all others.
inline constexpr std::size_t process_value_bytes_max = std::size_t{4} << 10;

/// Calls to shards of one name that a process has under way, and those that it handles or keeps
/// waiting for one caller: each a user that waits.
inline constexpr std::size_t calls_in_flight_max = 65'536;
/// Their keys and inputs; likewise answers that a caller doesn't read.
inline constexpr std::size_t calls_in_flight_bytes_max = std::size_t{256} << 20;
/// Of one call, and of its answer: as long as a value and its key, so that what fits into the store
/// can be asked for.
inline constexpr std::size_t call_bytes_max = std::size_t{4} << 20;

// -- job queues -----------------------------------------------------------------------------------
/// A job's value, and its result. Larger data belongs in keys of its own.
inline constexpr std::size_t job_bytes_max = std::size_t{1} << 20;
/// A job's name. A schedule appends `@` and up to 20 digits to its own name.
inline constexpr std::size_t job_name_bytes_max = 255 + 21;
/// The stored cause of a failure: a long stack trace fits.
inline constexpr std::size_t job_cause_bytes_max = std::size_t{16} << 10;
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
/// Of a node, which tells its leader their names every second.
inline constexpr std::size_t procedures_max = 1'024;
/// Keys that one run reads or writes, each time counted: some milliseconds.
inline constexpr std::size_t procedure_steps_max = 10'000;
/// Keys of one of its ranges.
inline constexpr std::size_t procedure_range_max = 1'000;
/// Keys and values that it reads: as much as a transaction answers.
inline constexpr std::size_t procedure_read_bytes_max = txn_reply_bytes_max;
/// Those that it writes: the longest key with the longest value. With the answer, they are no
/// longer than a request.
inline constexpr std::size_t procedure_write_bytes_max = key_bytes_max + value_bytes_max;
/// What it returns. A session keeps all answers that its client may wait for, and as many again.
inline constexpr std::size_t procedure_reply_bytes_max = std::size_t{16} << 10;
/// Calls that wait at the leader, with the writes that wait behind them: all that 128 clients have
/// under way.
inline constexpr std::size_t procedure_backlog_max = 16'384;
inline constexpr std::size_t procedure_backlog_bytes_max = std::size_t{64} << 20;

// -- users and their rights: each snapshot writes them at once ------------------------------------
/// Users, and roles: one for each service of a large company.
inline constexpr std::size_t users_max = 10'000;
/// Each request of the user may look at all of them.
inline constexpr std::size_t roles_per_user_max = 128;
inline constexpr std::size_t permissions_per_role_max = 1'024;
/// Of either end of a permission's range.
inline constexpr std::size_t permission_key_bytes_max = std::size_t{4} << 10;
/// Of all users and roles together.
inline constexpr std::size_t auth_bytes_max = std::size_t{16} << 20;
/// Simple tokens; the one that would end first makes room, and its client logs in again.
inline constexpr std::size_t tokens_max = 65'536;
/// How long one may live without being used.
inline constexpr std::uint64_t token_ttl_ms_max = 30ULL * 24 * 3'600 * 1'000;

// -- names and lists in membership ----------------------------------------------------------------
/// Names and addresses travel in every view.
inline constexpr std::size_t name_bytes_max = 255;
/// A target is at most this: more voters cost more than they tolerate. messages/policy_table.hpp
/// has the ranges of the other knobs.
inline constexpr std::uint32_t members_max = 9;
/// Rows of the nodes config, of which only removed nodes have none. 10,000 nodes in a process are
/// usual, and ten such processes in a cluster; each snapshot and each new leader's controller
/// copies all rows, which are 60 MB if names and addresses have their full length.
inline constexpr std::size_t nodes_max = 100'000;
/// Rows in one answer: 600 KB at most, so that heartbeats on the same connection don't wait.
inline constexpr std::size_t rows_per_page_max = 1'000;
/// Nodes that a question names: operators type them.
inline constexpr std::size_t nodes_per_query_max = 64;
/// Registrations that share one entry: keeps the entry below a few hundred KiB, as they usually
/// are.
inline constexpr std::size_t registrations_per_entry_max = 1'024;
/// Registrations that wait for their entry: all nodes of a cluster may begin at once. Some 50 MB;
/// beyond it, nodes back off and ask again.
inline constexpr std::size_t registrations_waiting_max = nodes_max;
/// Intents that wait for their turn; operators are few.
inline constexpr std::size_t intents_waiting_max = 1'024;
/// Callers that wait at one node until it has joined: a service and its tests are few.
inline constexpr std::size_t join_waiters_max = 1'024;
/// A pause of automation: one that is forgotten must not leave the cluster without replacements for
/// longer than a day. What is meant to last is a policy.
inline constexpr std::uint64_t pause_ms_max = 24ULL * 3'600 * 1'000;
/// Transitions that are remembered with their op ids.
inline constexpr std::size_t history_max = 256;
/// Batches of registrations that are remembered.
inline constexpr std::size_t registration_history_max = 64;
/// Refusals that a leader keeps to be asked for.
inline constexpr std::size_t refusals_retained_max = 256;
/// Refusals that a node tells its service a second: a log is read by people, and a joiner that is
/// refused asks again and again.
inline constexpr std::size_t refusals_reported_per_second_max = 10;
/// Removed nodes whose name and reason are remembered; older ones are known by their ids alone.
inline constexpr std::size_t tombstones_max = 1'000;

// -- consensus ------------------------------------------------------------------------------------
/// Appends in flight to one follower before the leader waits for an answer.
inline constexpr std::size_t inflight_messages_max = 64;
/// Bytes of those appends: what a follower's mailbox may hold of one leader.
inline constexpr std::size_t inflight_bytes_max = std::size_t{16} << 20;
/// Appends to one follower in one go. Each takes some 4 ms if it is full, and whoever writes waits
/// meanwhile. The follower's answers ask for more.
inline constexpr std::size_t appends_per_burst_max = 4;
/// Writes under way in one storage: enough to keep it busy, few enough to gather.
inline constexpr std::size_t writes_in_flight_max = 4;
/// Bytes in one append: one large value must fit, and the receiver's mailbox stays small.
inline constexpr std::size_t append_bytes_max = std::size_t{1} << 20;
/// Bytes of one part of a snapshot: small beside an append, so that a heartbeat doesn't wait long.
inline constexpr std::size_t snapshot_chunk_bytes = std::size_t{256} << 10;
/// Parts of a snapshot in flight to one peer: a MiB keeps a fast link busy and a mailbox small.
inline constexpr std::size_t snapshot_chunks_in_flight_max = 4;
/// What data may take in memory at most. It counts twice, so these are 4 GiB of keys and values.
inline constexpr std::uint64_t memory_limit_bytes_max = std::uint64_t{8} << 30;
/// A snapshot that a peer announces; it is gathered in memory. 4 GiB of data fit, with 256 MiB for
/// the nodes table, for writes that were under way when the data reached its limit, and for the
/// cluster's own keys.
inline constexpr std::size_t snapshot_bytes_max = memory_limit_bytes_max / 2
                                                  + (std::size_t{256} << 20);
/// Entries in one append: bounds the work of one step.
inline constexpr std::size_t append_entries_max = 1'024;
/// Payload bytes that may be proposed and not yet committed.
inline constexpr std::size_t uncommitted_bytes_max = std::size_t{64} << 20;
/// The cluster's own keys may go beyond the limit of the data's memory by this part of the limit,
/// but by 4 MiB at least: 4,096 shards, 1,000 processes and their lists take less, at some hundred
/// bytes each. Whoever lets data have more runs larger clusters.
inline constexpr std::uint64_t internal_keys_memory_divisor = 64;
inline constexpr std::uint64_t internal_keys_memory_bytes_min = std::uint64_t{4} << 20;
/// How far the data may be above that limit for a transaction to put what its erasures free. The
/// leader judges by what is applied, so several that are under way may count on one erasure. It is
/// what one load of writes under way adds, as all data counts twice.
inline constexpr std::uint64_t memory_excess_bytes_max = std::uint64_t{2} * uncommitted_bytes_max;
/// Linearizable reads that wait for their round.
inline constexpr std::size_t reads_waiting_max = 65'536;
/// Messages that wait for a write to become durable; the inflight windows keep it far below.
inline constexpr std::size_t gated_messages_max = 65'536;

// -- sessions -------------------------------------------------------------------------------------
/// Open sessions; the one that was idle longest makes room.
inline constexpr std::size_t sessions_max = 10'000;
/// Answers that a session keeps for retries; a client has at most this many writes under way.
inline constexpr std::size_t session_replies_max = 256;
/// A session that was idle for so long of log time ends.
inline constexpr std::uint64_t session_idle_ms_max = 3'600'000;

// -- the wire: connections between processes ------------------------------------------------------
/// Payload of a frame. The longest is the nodes table in one piece, as builds before feature level
/// 3 ask for it: 10,000 rows with names and addresses of full length are 7 MB. One that doesn't fit
/// is answered with `answer_too_long`.
inline constexpr std::size_t frame_payload_bytes_max = std::size_t{16} << 20;
static_assert(entry_bytes_max < frame_payload_bytes_max);
/// Payload of a frame with a message between nodes. Releases up to 0.3.0 appended entries of up to
/// 64 MiB, and a log that contains such an entry must still be replicated.
inline constexpr std::size_t node_message_payload_bytes_max = std::size_t{65} << 20;
/// A peer that announces a smaller frame is refused: the longest key and value have to fit.
inline constexpr std::size_t frame_payload_bytes_min = std::size_t{5} << 20;
/// Payload of a frame of somebody who hasn't said hello yet: that one is below 1 KiB, the rest is
/// room for later fields.
inline constexpr std::size_t hello_payload_bytes_max = std::size_t{4} << 10;
/// Bytes under way to one peer: what a leader has in flight to it, beside one longest frame.
inline constexpr std::size_t link_window_bytes = inflight_bytes_max + frame_payload_bytes_max;

// -- open files: docs/operating.md has the sum -----------------------------------------------------
/// Files of a process that aren't for connections which others make. A storage engine has up to 80:
/// 64 tables (`max_open_files`), the logs, the manifest, a snapshot. The others are for connections
/// to other nodes, for certificates and questions to name servers, and for the service around it.
inline constexpr std::size_t reserved_descriptors = 256;
/// Nodes that are connected to the port for the cluster and take no place of a client: a cluster
/// has a handful of members; the rest is for nodes that wait, and say so now and then.
inline constexpr std::size_t node_slots = 1'024;
/// Likewise operators: people, and scripts that watch.
inline constexpr std::size_t operator_slots = 64;
/// Who has connected there and hasn't said who it is: each has a moment to greet, and costs a few
/// kilobytes.
inline constexpr std::size_t handshake_slots = 256;
/// Clients that find a place there, however many there are at other ports.
inline constexpr std::size_t client_slots = 64;
/// Requests that are answered at once at any other port, however many clients stay.
inline constexpr std::size_t short_request_slots = 64;

// -- TLS and certificates -------------------------------------------------------------------------
/// A file with certificates or a key; ours are below 2 KiB, a long chain is some ten of them.
inline constexpr std::size_t pem_bytes_max = std::size_t{256} << 10;
/// Certificates in such a file.
inline constexpr std::size_t pem_certificates_max = 16;
/// The chain that a peer shows. It comes before anything is known of it.
inline constexpr std::size_t tls_chain_bytes_max = std::size_t{64} << 10;
/// Authorities between a certificate and the cluster's own.
inline constexpr int tls_intermediate_cas_max = 3;
/// All that a peer may say before the handshake is done: a chain, and the little beside it.
inline constexpr std::size_t tls_handshake_bytes_max = std::size_t{128} << 10;
/// How long a certificate may be valid; a longer time is a mistaken unit.
inline constexpr int certificate_days_max = 36'500;

// -- options --------------------------------------------------------------------------------------
/// A file of options: a thousand times what all of them need.
inline constexpr std::size_t options_file_bytes_max = std::size_t{1} << 20;
/// One value as text, and one line of a file: all seeds with names of full length fit.
inline constexpr std::size_t option_bytes_max = std::size_t{32} << 10;
/// A path, as Linux takes it.
inline constexpr std::size_t path_bytes_max = 4'096;
/// Addresses to begin with: each is tried, and any one that answers knows all others.
inline constexpr std::size_t seeds_max = 64;
/// Threads that run actors: more than any machine has processors for.
inline constexpr std::size_t worker_threads_max = 1'024;

// -- decoding -------------------------------------------------------------------------------------
/// Elements in one decoded list, whatever its header announces.
inline constexpr std::size_t decoded_elements_max = std::size_t{1} << 20;
/// Bytes in one decoded string.
inline constexpr std::size_t decoded_string_bytes_max = std::size_t{64} << 20;

} // namespace quorate::limits
