/* Nodes that found a cluster together: who agrees to what, what each disk remembers, and what
   becomes of it when disks are lost, lists are changed, and operators found by force.

   The rules are those of runtime/membership/bootstrapper.cpp and bootstrapper_rules.cpp. founding.md says
   what is modelled, what isn't, and what came out. scripts/model runs it, and the variants: each is
   a bug, defined by -D, that has to be found.

   A message may be lost, and may come however late: what a disk has once said can be heard at any
   time afterwards. */

#ifndef NODES
#define NODES 3
#endif
#ifndef ENTRIES
#define ENTRIES 2 /* First entries that are proposed, at most. */
#endif
#ifndef WIPES
#define WIPES 2 /* Disks that are lost, at most. */
#endif
#ifndef LIST_A
#define LIST_A 7 /* A set of nodes. The lowest is the first of the list. */
#endif
#ifndef LIST_B
#define LIST_B LIST_A /* Another one, with which a node may be started instead. */
#endif
#ifndef FORCE
#define FORCE 1 /* 0: no operator founds by force. */
#endif
#define NONE ENTRIES

#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) >> (n)) & 1)
#define COUNT(set) \
  (((set) & 1) + (((set) >> 1) & 1) + (((set) >> 2) & 1) + (((set) >> 3) & 1) + (((set) >> 4) & 1))
#define IS_FIRST(n, set) (((set) & (BIT((n) + 1) - 1)) == BIT(n))

/* -- what is on the disks ---------------------------------------------------------------------- */

byte disk[NODES];     /* Counts those that the node has had. */
byte accepted[NODES]; /* An entry that doesn't count yet. */
byte attempt[NODES];  /* The latest that was accepted. */
byte log[NODES];      /* The entry that begins it. */
byte list[NODES];     /* Not on the disk: the node is started with it. */

/* -- the entries, and what was ever said of them ------------------------------------------------ */

typedef entry {
  byte by;
  byte members; /* The members. */
  byte on[NODES]; /* Their disks. */
  byte at; /* The attempt. */
  bit forced;
  byte said;  /* Members that have accepted it. */
  byte begun; /* Members whose log begins with it. */
  byte data;  /* Those whose disks may hold what clients wrote. */
}
entry entries[ENTRIES];
byte proposed;
byte wiped;

/* Used within one atomic step only, so no part of a state. */
hidden byte i;
hidden byte e;
hidden byte n;
hidden byte whom;
hidden byte proposer;
hidden byte by_force;
hidden int enough;
hidden byte same;
hidden byte asked;
hidden byte yes;

/* What must hold has a name, so that a violation says which. */
hidden byte one_cluster;
hidden byte all_have_what_was_forced;
#define MUST(name, condition) name = (condition); assert(name)

#define ANY(x, most) \
  x = 0; \
  do \
  :: x < (most) -> x++ \
  :: break \
  od

/* -- may what node i has accepted give way to what `proposer` proposes to `whom`? --------------- */

#define LAST entries[accepted[i]]

inline may_leave() {
  yes = 1;
  if
  :: accepted[i] != NONE ->
     asked = LAST.members & whom;
     same = 0;
     n = 0;
     do
     :: n < NODES ->
        same = same | (HAS(asked, n) && LAST.on[n] == disk[n] -> BIT(n) : 0);
        n++
     :: else -> break
     od;
     enough = (by_force -> asked : same);
#ifdef FORCED_FOUNDING_GIVEN_UP
     enough = LAST.forced || 2 * COUNT(enough) > COUNT(LAST.members);
#else
     enough = !LAST.forced && 2 * COUNT(enough) > COUNT(LAST.members);
#endif
     /* Only its proposer makes it count. That is this node, or has something else in mind; or its
        disk is lost, and nobody who could have made it count has a log. */
     yes = enough || LAST.by == i ||
           (LAST.on[LAST.by] == disk[LAST.by] &&
            (LAST.by == proposer ||
             (accepted[LAST.by] != accepted[i] && log[LAST.by] != accepted[i]))) ||
           (asked == LAST.members && (!LAST.forced || !HAS(same, LAST.by)))
  :: else -> skip
  fi
#ifdef ACCEPTANCE_FORGOTTEN
  ;
  yes = 1
#endif
}

/* An operator says of those that are left out that they hold no data. */
#ifdef MISTAKEN
#define TRUE_WORD 1
#else
#define NO_LOG(n_) (!HAS(list[i] & ~whom, n_) || log[n_] == NONE)
#if NODES > 4
#define TRUE_WORD (NO_LOG(0) && NO_LOG(1) && NO_LOG(2) && NO_LOG(3) && NO_LOG(4))
#elif NODES > 3
#define TRUE_WORD (NO_LOG(0) && NO_LOG(1) && NO_LOG(2) && NO_LOG(3))
#else
#define TRUE_WORD (NO_LOG(0) && NO_LOG(1) && NO_LOG(2))
#endif
#endif

/* -- what a node does --------------------------------------------------------------------------- */

inline accept(it) {
  accepted[i] = it;
  attempt[i] = entries[it].at;
  entries[it].said = entries[it].said | BIT(i)
}

/* The first of a list proposes to all of it; any other, told so by an operator, to a majority. */
inline propose() {
  ANY(i, NODES - 1);
  ANY(by_force, FORCE);
  whom = list[i];
  if
  :: by_force -> ANY(whom, BIT(NODES) - 1)
  :: else -> skip
  fi;
  if
  :: log[i] == NONE && HAS(whom, i) && (whom & ~list[i]) == 0 &&
       (by_force -> 2 * COUNT(whom) > COUNT(list[i]) && TRUE_WORD : IS_FIRST(i, list[i])) ->
     proposer = i;
     may_leave();
     ANY(e, ENTRIES - 1); /* As the attempt: it is later than all that the node has heard of. */
     if
     :: yes && e + 1 > attempt[i] ->
        entries[proposed].by = i;
        entries[proposed].members = whom;
        entries[proposed].at = e + 1;
        entries[proposed].forced = by_force;
        n = 0;
        do
        :: n < NODES -> entries[proposed].on[n] = (HAS(whom, n) -> disk[n] : 0); n++
        :: else -> break
        od;
        accept(proposed);
        proposed++
     :: else -> skip
     fi
  :: else -> skip
  fi
}

#define IT entries[e]
#define IS_MEMBER (HAS(IT.members, i) && IT.on[i] == disk[i])

/* Whether a member of what was accepted has said that its log begins with another entry. */
#define HAS_ANOTHER(x) \
  (HAS(LAST.members & IT.begun, x) && LAST.on[x] == IT.on[x])
#if NODES > 4
#define SOMEBODY_HAS_ANOTHER \
  (HAS_ANOTHER(0) || HAS_ANOTHER(1) || HAS_ANOTHER(2) || HAS_ANOTHER(3) || HAS_ANOTHER(4))
#elif NODES > 3
#define SOMEBODY_HAS_ANOTHER (HAS_ANOTHER(0) || HAS_ANOTHER(1) || HAS_ANOTHER(2) || HAS_ANOTHER(3))
#else
#define SOMEBODY_HAS_ANOTHER (HAS_ANOTHER(0) || HAS_ANOTHER(1) || HAS_ANOTHER(2))
#endif

#ifdef FOUNDED_BY_A_MAJORITY
#define ENOUGH (IT.said == IT.members || (!IT.forced && 2 * COUNT(IT.said) > COUNT(IT.members)))
#else
#define ENOUGH (IT.said == IT.members)
#endif

inline hear() {
  ANY(i, NODES - 1);
  ANY(e, ENTRIES - 1);
  if
  :: log[i] == NONE && e < proposed && IS_MEMBER ->
     if
     /* It is proposed. */
     :: accepted[i] != e && IT.at > attempt[i] && (IT.members & ~list[i]) == 0 &&
          (IT.forced || IT.members == list[i]) ->
        proposer = IT.by;
        whom = IT.members;
        by_force = IT.forced;
        may_leave();
        if
        :: yes -> accept(e)
        :: else -> skip
        fi
     /* All have accepted it. */
     :: accepted[i] == e && IT.by == i && ENOUGH -> begin()
     /* Its proposer sees nothing come of it. */
     :: accepted[i] == e && IT.by == i -> accepted[i] = NONE
     /* Nothing can come of it any more, and another cluster is to be joined. */
     :: accepted[i] == e && IT.on[IT.by] != disk[IT.by] && IT.begun == 0 -> accepted[i] = NONE
     /* Somebody has begun with it. */
     :: IT.begun != 0 && (accepted[i] == e || accepted[i] == NONE || SOMEBODY_HAS_ANOTHER) -> begin()
     :: else -> skip
     fi
  /* Somebody has begun with an entry in which this node isn't a member. */
  :: log[i] == NONE && e < proposed && !IS_MEMBER && accepted[i] != NONE && SOMEBODY_HAS_ANOTHER ->
     accepted[i] = NONE
  :: else -> skip
  fi
}

inline begin() {
  accepted[i] = NONE;
  log[i] = e;
  IT.begun = IT.begun | BIT(i);
  /* A leader is elected as soon as a majority has it. */
  same = 0;
  n = 0;
  do
  :: n < NODES -> same = same | (log[n] == e -> BIT(n) : 0); n++
  :: else -> break
  od;
  if
  :: 2 * COUNT(same) > COUNT(IT.members) ->
     IT.data = same;
     MUST(all_have_what_was_forced, !IT.forced || IT.said == IT.members);
     yes = 1;
     n = 0;
     do
     :: n < ENTRIES -> yes = yes && (n == e || entries[n].data == 0); n++
     :: else -> break
     od;
     MUST(one_cluster, yes)
  :: else -> skip
  fi
}

/* -- what happens to it ------------------------------------------------------------------------- */

inline lose_disk() {
  ANY(i, NODES - 1);
  disk[i]++;
  accepted[i] = NONE;
  attempt[i] = 0;
  log[i] = NONE;
  n = 0;
  do
  :: n < ENTRIES -> entries[n].data = entries[n].data & ~BIT(i); n++
  :: else -> break
  od;
  wiped++
}

inline change_list() {
  ANY(i, NODES - 1);
  list[i] = (list[i] == LIST_A -> LIST_B : LIST_A)
}

active proctype world() {
  atomic {
    n = 0;
    do
    :: n < NODES -> accepted[n] = NONE; log[n] = NONE; list[n] = LIST_A; n++
    :: else -> break
    od
  }
  do
  :: atomic { proposed < ENTRIES -> propose() }
  :: atomic { proposed > 0 -> hear() }
  :: atomic { wiped < WIPES -> lose_disk() }
#if LIST_A != LIST_B
  :: atomic { change_list() }
#endif
  od
}
