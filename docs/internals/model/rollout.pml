/* An operator stops the next server whenever all servers are ready. The server returns with its
   disk, on an empty disk under its name, or under a new name. Nothing else fails.

   The controller makes any transition that the table in transitions.pml allows. READY mirrors
   rollout_blocker in runtime/membership/answers/rollout.cpp. promela.md has the results. */

#ifndef WARM_SPARES
#define WARM_SPARES 1
#endif
#define FEATURE_LEVEL 8 /* Nobody hands a vote over; handover.pml has that. */
#define departing 0
#define IDS 7 /* NODES servers have an id at the start; each empty disk takes another. */

#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define COUNT(set) \
  (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4) + HAS(set, 5) + HAS(set, 6))
#define MAJORITY(set) (2 * COUNT((set) & live) > COUNT(set))
#define QUORUM (MAJORITY(member) && (outgoing == 0 || MAJORITY(outgoing)))
#define EACH_ID(step) step(0) step(1) step(2) step(3) step(4) step(5) step(6)

/* The nodes config. */
#define target 3
#define standby 0
byte known = NODES;
byte member = 7;
byte learner;
byte removed;
byte lost;
byte outgoing;

/* The processes. */
#define stalled 0
#define named 0
#define forced 0
byte live = BIT(NODES) - 1;
byte caught_up = 7;
byte ready;
byte stopped = IDS; /* The id of the server that is down, if any. */

hidden byte the_quorum_is_kept;
#define CHECK_QUORUM the_quorum_is_kept = QUORUM; assert(the_quorum_is_kept)

#include "guards.pml"
#include "transitions.pml"

#define FREE (outgoing == 0)
#define ALL_READY (stopped == IDS && ready == live)

#ifdef READY_ONCE_REGISTERED
#define READY(n) true
#else
#define READY(n) (FREE && (HAS(member, n) -> HAS(caught_up, n) : (member & ~caught_up) == 0))
#endif

#define RUNS(n) \
  :: d_step { HAS(live & (member | learner) & ~caught_up, n) -> caught_up = caught_up | BIT(n) } \
  :: d_step { HAS(live & ~ready, n) && READY(n) -> ready = ready | BIT(n) }

active proctype servers() {
end:
  do
  EACH_ID(RUNS)
  od
}

#define FATE(n) (HAS(lost, n) -> REMOVED : AUTO_JOIN_OUTSIDER)
#define REPLACES(n, m) \
  :: d_step { \
       FREE && HAS(member, n) && HAS(learner, m) \
       && LEGAL_REPLACE(POLICY, MEMBER_VOTER, FATE(n), n, (member | BIT(m)) & ~BIT(n), learner) \
       && LEGAL_REPLACE(POLICY, AUTO_JOIN_LEARNER, MEMBER_VOTER, m, (member | BIT(m)) & ~BIT(n), \
                        learner) -> \
       outgoing = member; \
       member = (member | BIT(m)) & ~BIT(n); \
       learner = learner & ~BIT(m); \
       removed = removed | (lost & BIT(n)); \
       CHECK_QUORUM \
     }
#define DECIDES(n) \
  :: d_step { \
       FREE && LEGAL_ADMIT(POLICY, POSITION(n), AUTO_JOIN_LEARNER, n, member, learner | BIT(n)) -> \
       learner = learner | BIT(n); \
       caught_up = caught_up & ~BIT(n) \
     } \
  :: d_step { \
       FREE && LEGAL_GIVE_UP(POLICY, POSITION(n), AUTO_JOIN_OUTSIDER, n, member, learner) -> \
       learner = learner & ~BIT(n) \
     } \
  REPLACES(n, 0) REPLACES(n, 1) REPLACES(n, 2) REPLACES(n, 3) REPLACES(n, 4) REPLACES(n, 5) \
  REPLACES(n, 6)

active proctype controller() {
end:
  do
  :: d_step { outgoing != 0 && QUORUM -> outgoing = 0 }
  EACH_ID(DECIDES)
  od
}

#define STOPS(n) \
  :: d_step { \
       ALL_READY && HAS(live, n) -> \
       stopped = n; \
       live = live & ~BIT(n); \
       ready = ready & ~BIT(n); \
       caught_up = caught_up & ~BIT(n); \
       CHECK_QUORUM \
     }

inline start_on_empty_disk() {
  live = live | BIT(known);
  known++;
  stopped = IDS
}

#define MAY_REGISTER (stopped != IDS && FREE && known < IDS)

active proctype operator() {
  do
  EACH_ID(STOPS)
  :: d_step { stopped != IDS -> live = live | BIT(stopped); stopped = IDS }
  :: d_step { MAY_REGISTER -> start_on_empty_disk() }
  :: d_step {
       MAY_REGISTER ->
       lost = lost | (member & BIT(stopped));
       removed = removed | (~member & BIT(stopped));
       learner = learner & ~BIT(stopped);
       start_on_empty_disk()
     }
  od
}

/* A server that never returns is replaced only by a warm spare. */
ltl continues { [] <> (ALL_READY || (WARM_SPARES == 0 && (member & ~live & ~lost) != 0)) }
