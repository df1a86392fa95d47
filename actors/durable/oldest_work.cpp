#include "quorate/durable/oldest_work.hpp"

#include "quorate/durable/inspection.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/durable/database.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/operator/work_finder.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t work_list_max = 1'000;

/// Reads at least one page of each set, also after the time is up.
result<void> scan_for_work(const client& store, const std::vector<std::string>& sets,
                           std::pair<durable::folder, const char*> scanned,
                           const oldest_work_options& options, oldest_work& out) {
  const auto deadline = std::chrono::steady_clock::now() + options.scan_time;
  const auto kind = scanned.first;
  durable::work_finder finder{out, options.limit, actors::unix_time_ms()};
  for (const auto& set : sets) {
    const durable::set_keys keys{set};
    bool is_cut_off = false;
    const auto visit = [&](const durable::folder_page& page) {
      for (const auto& record : page.records)
        finder.add(set, keys, kind, record);
      is_cut_off = !page.next.empty() && options.scan_time.count() > 0
                   && std::chrono::steady_clock::now() >= deadline;
      return is_cut_off ? make_error(errc::deadline_exceeded) : result<void>{};
    };
    const auto list = api::lister_of(store, set, kind);
    auto read = list ? durable::for_each_page(*list, {kind}, visit) : list.error();
    if (is_cut_off)
      out.omissions.push_back(std::string{"Only the first "} + scanned.second + " of '" + set
                              + "' were checked. 'quorate entity oldest' checks all.");
    else if (!read && api::is_in_sql(store, set, kind).value_or(true)) // SQL may lack a host.
      out.omissions.push_back(std::string{"The "} + scanned.second + " of '" + set
                              + "' weren't checked: " + read.error().message);
    else if (!read)
      return read;
  }
  return {};
}

/// A job may end meanwhile, and the client may lack the permission to find askers.
void describe_running_job(const client& store, unfinished_work& work) {
  queue jobs{store, work.name};
  if (const auto job = jobs.find(work.key); job && *job) {
    work.note = (*job)->process.empty() ? "" : "Runs on " + (*job)->process + '.';
    work.trace_id = (*job)->trace_id;
  }
  if (const auto askers = jobs.find_askers({work.key}); askers && askers->front()) {
    work.peer_name = askers->front()->set;
    work.peer_key = askers->front()->key;
  }
}

result<void> find_running_jobs(const client& store, std::size_t limit, oldest_work& out) {
  std::uint64_t count = 0;
  kv::queue_list_request request{{}, limit};
  do {
    auto page = api::request_and_wait<kv::queue_list_reply>(store, kv::store_request{request});
    if (!page)
      return page.error();
    for (const auto& each : page->queues) {
      count += each.running_jobs;
      if (each.is_paused && each.ready_jobs != 0)
        out.paused_queues.push_back(each.name);
    }
    for (auto& claim : page->oldest_claims)
      durable::add_work(out.running_jobs,
                        {std::move(claim.queue), std::move(claim.job), {}, claim.age_ms}, limit);
    request.start_name = std::move(page->next_start_name);
  } while (!request.start_name.empty());
  out.running_jobs.count = count;
  for (auto& work : out.running_jobs.oldest)
    describe_running_job(store, work);
  return {};
}

} // namespace

result<oldest_work> find_oldest_work(const client& store, const std::vector<std::string>& sets,
                                     const oldest_work_options& options) {
  if (options.limit > work_list_max)
    return make_error(errc::invalid_argument, "The limit must be at most 1,000.");
  oldest_work out;
  for (const auto& set : sets)
    if (is_durable_set_paused(store, set).value_or(false)) // A role may lack that permission.
      out.paused_sets.push_back(set);
  using durable::folder;
  for (const auto& scanned :
       {std::pair{folder::open, "questions"}, std::pair{folder::inbox, "messages"},
        std::pair{folder::reminders, "reminders"}})
    if (const auto done = scan_for_work(store, sets, scanned, options, out); !done)
      return done.error();
  if (const auto done = options.includes_jobs ? find_running_jobs(store, options.limit, out)
                                              : result<void>{};
      !done)
    return done.error();
  return out;
}

} // namespace quorate
