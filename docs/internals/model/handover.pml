/* A platform signals the old processes in any order, also all at once, and deletes the disk of each
   process that exits. The other processes are new, and wait as outsiders. One process may crash at
   any time, and restarts with its disk.

   The controller makes the transitions that the table in transitions.pml allows. MAY_EXIT mirrors
   decide_stop in runtime/membership/handover.cpp. promela.md has the results. */

#define WARM_SPARES 1
#define FEATURE_LEVEL 9
#ifndef OLD
#define OLD 7 /* The three members. With 15, the warm spare is old too. */
#endif

#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define COUNT(set) \
  (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4) + HAS(set, 5) + HAS(set, 6))
#define ALL (BIT(NODES) - 1)
#define MAJORITY_IN(set, of) (2 * COUNT((set) & (of)) > COUNT(set))
#define MAJORITY(set) MAJORITY_IN(set, live)
#define QUORUM_IN(of) (MAJORITY_IN(member, of) && (outgoing == 0 || MAJORITY_IN(outgoing, of)))
#define EACH_ID(step) step(0) step(1) step(2) step(3) step(4) step(5) step(6)

/* The nodes config. */
#define target 3
#define known NODES
#define standby 0
#define removed 0
#define lost 0
byte member = 7;
byte learner;
byte outgoing;

/* The processes. */
#define stalled 0
#define named 0
#define forced 0
byte live = ALL;
byte caught_up = 7;
byte stopping; /* These processes have a signal. */
byte deleted;  /* These processes have exited. */
bit has_crashed;

/* The controller's view, which lags. */
byte departing;

#define MUST(name, condition) name = (condition); assert(name)
hidden byte no_vote_is_deleted;
hidden byte the_quorum_is_kept;
hidden byte nothing;

/* With enough new processes, every vote must move before its disk goes. */
#define CHECK \
  MUST(the_quorum_is_kept, COUNT(ALL & ~OLD) < target || QUORUM_IN(~deleted)); \
  MUST(no_vote_is_deleted, COUNT(ALL & ~OLD) < target || (member & deleted) == 0)

#include "guards.pml"

/* Time doesn't pass here: no member counts as dead, and a learner yields only to a hand-over. */
#undef GUARD_STUCK
#ifdef STOPPED_LEARNER_KEEPS_PLACE
#define GUARD_STUCK(n, members, learners) false
#else
#define GUARD_STUCK(n, members, learners) (HAS(departing, n) && (member & departing) != 0)
#endif

#include "transitions.pml"

#define DECIDES_NOW QUORUM_IN(live)
#define FREE (outgoing == 0 && DECIDES_NOW)

#define EXCHANGES(n, m) \
  :: d_step { \
       FREE && HAS(member, n) && HAS(learner & ~departing, m) \
       && LEGAL_REPLACE(POLICY, MEMBER_VOTER, AUTO_JOIN_LEARNER, n, (member | BIT(m)) & ~BIT(n), \
                        learner) \
       && LEGAL_REPLACE(POLICY, AUTO_JOIN_LEARNER, MEMBER_VOTER, m, (member | BIT(m)) & ~BIT(n), \
                        learner) -> \
       outgoing = member; \
       member = (member | BIT(m)) & ~BIT(n); \
       learner = (learner | BIT(n)) & ~BIT(m); \
       CHECK \
     }
#define DECIDES(n) \
  :: d_step { HAS(stopping & ~departing, n) -> departing = departing | BIT(n) } \
  :: d_step { \
       FREE && !HAS(departing, n) \
       && LEGAL_ADMIT(POLICY, POSITION(n), AUTO_JOIN_LEARNER, n, member, learner | BIT(n)) -> \
       learner = learner | BIT(n); \
       caught_up = caught_up & ~BIT(n) \
     } \
  :: d_step { \
       FREE && LEGAL_GIVE_UP(POLICY, POSITION(n), AUTO_JOIN_OUTSIDER, n, member, learner) -> \
       learner = learner & ~BIT(n); \
       caught_up = caught_up & ~BIT(n) \
     } \
  EXCHANGES(n, 0) EXCHANGES(n, 1) EXCHANGES(n, 2) EXCHANGES(n, 3) EXCHANGES(n, 4) \
  EXCHANGES(n, 5) EXCHANGES(n, 6)

active proctype controller() {
end:
  do
  :: d_step { outgoing != 0 && DECIDES_NOW -> outgoing = 0 }
  EACH_ID(DECIDES)
  od
}

/* A successor that has crashed keeps counting. */
#define SUCCESSORS (ALL & ~member & ~departing)
#define PERMITTED(n) \
  (HAS(departing, n) && DECIDES_NOW && outgoing == 0 && (!HAS(member, n) || SUCCESSORS == 0))
#if defined(EXITS_AT_ONCE)
#define MAY_EXIT(n) true
#elif defined(LEARNER_EXITS_UNASKED)
/* The learner may not have received its promotion yet. */
#define MAY_EXIT(n) (PERMITTED(n) || (outgoing != 0 && !HAS(outgoing, n)))
#else
#define MAY_EXIT(n) (PERMITTED(n) || !QUORUM_IN(~deleted))
#endif

#define RUNS(n) \
  :: d_step { HAS(live & (member | learner) & ~caught_up, n) -> caught_up = caught_up | BIT(n) } \
  :: d_step { HAS(ALL & ~live & ~deleted, n) -> live = live | BIT(n) } \
  :: d_step { \
       HAS(live & stopping, n) && MAY_EXIT(n) -> \
       live = live & ~BIT(n); \
       caught_up = caught_up & ~BIT(n); \
       deleted = deleted | BIT(n); \
       CHECK \
     }

active proctype processes() {
end:
  do
  EACH_ID(RUNS)
  od
}

#define STRIKES(n) \
  :: d_step { HAS(OLD & ~stopping, n) -> stopping = stopping | BIT(n) } \
  :: d_step { \
       !has_crashed && HAS(live, n) -> \
       has_crashed = 1; \
       live = live & ~BIT(n); \
       caught_up = caught_up & ~BIT(n) \
     }

active proctype platform() {
  do
  EACH_ID(STRIKES)
  :: stopping == OLD -> break
  od;
  /* Time passes: without it, Spin's weak fairness passes over runs that end. */
  do
  :: nothing = 0
  od
}

ltl ends { <> (deleted == OLD) }
