// All of quorate's public interface.
//
//   auto cluster = quorate::local_cluster::start();
//   auto client = cluster->client();
//   auto put = client.put("greeting", "hello", quorate::absent);
//   auto got = client.get("greeting");
#pragma once

#include <quorate/access_control.hpp>
#include <quorate/backup.hpp>
#include <quorate/certificates.hpp>
#include <quorate/client.hpp>
#include <quorate/counter_info.hpp>
#include <quorate/durable.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/durable/oldest_work.hpp>
#include <quorate/durable/transfer.hpp>
#include <quorate/election.hpp>
#include <quorate/endpoint.hpp>
#include <quorate/errc.hpp>
#include <quorate/error_kind.hpp>
#include <quorate/events.hpp>
#include <quorate/explain.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/handler_problem.hpp>
#include <quorate/health.hpp>
#include <quorate/history.hpp>
#include <quorate/leader_task.hpp>
#include <quorate/lease.hpp>
#include <quorate/local_cluster.hpp>
#include <quorate/lock.hpp>
#include <quorate/membership.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/node.hpp>
#include <quorate/node_diagnostics.hpp>
#include <quorate/node_options.hpp>
#include <quorate/notice.hpp>
#include <quorate/option_list.hpp>
#include <quorate/options.hpp>
#include <quorate/presence.hpp>
#include <quorate/principal.hpp>
#include <quorate/procedure.hpp>
#include <quorate/queue.hpp>
#include <quorate/range.hpp>
#include <quorate/remote_cluster.hpp>
#include <quorate/result.hpp>
#include <quorate/rollout.hpp>
#include <quorate/shards.hpp>
#include <quorate/status.hpp>
#include <quorate/tls.hpp>
#include <quorate/trace.hpp>
#include <quorate/txn.hpp>
#include <quorate/types.hpp>
#include <quorate/watch.hpp>
#include <quorate/watched_map.hpp>
