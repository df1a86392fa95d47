// What the node sends to its page (docs/schemas/http-live.json).

export interface Guard {
  guard: string;
  holds: boolean;
  /** The name of the node that the guard concerns, if that is another node. */
  node: string;
  value: string;
}

export interface Step {
  event: string;
  to: string;
  guards: Guard[];
}

export interface ShownNode {
  id: string;
  name: string;
  address: string;
  state: "auto_join" | "member" | "standby";
  role: "outsider" | "learner" | "voter" | "leaving";
  /** A worker never becomes a learner or member. */
  worker: boolean;
  leads: boolean;
  lost: boolean;
  /** Of members and learners: what it has shown within the last second. */
  answers: boolean | null;
  silent_ms: number | null;
  lacks: number | null;
  /** Where it shows its own page: host:port. */
  page: string | null;
  why: string;
  next: Step[];
}

export interface Change {
  version: number;
  event: string;
  node: string;
  from: string;
  to: string;
  by: string;
  why: string;
  ago_ms: number;
}

/** Work that processes share, cut into shards. */
export interface SharedWork {
  name: string;
  count: number;
  moving: number;
  waiting: number;
  processes: { name: string; held: number }[];
}

export interface Queue {
  name: string;
  ready: number;
  delayed: number;
  running: number;
  failed: number;
  schedules: number;
  workers: number;
  oldest_ready_ms: number;
  paused: boolean;
  problem: string;
}

/** This process's counters for one shard set. */
export interface Entities {
  name: string;
  active?: number;
  activated?: number;
  passivated?: number;
  killed?: number;
  lost?: number;
  queued?: number;
  expired?: number;
  rejected?: number;
  /** The remaining counters exist for durable entities only. */
  changes?: number;
  commits?: number;
  dead_letters?: number;
  overdue_ms?: number;
  problems?: number;
  refused?: number;
  scheduled?: number;
  staged_bytes?: number;
}

/** A finding of the health checks. */
export interface Problem {
  check: string;
  name: string;
  count: number;
  outage: boolean;
  message: string;
}

export interface Certificate {
  node: string;
  port: string;
  kind: string;
  subject: string;
  serial: string;
  expires_in_s: number;
}

/** One value a second. */
export type Series = Record<string, (number | null)[]>;

export interface Live {
  self: {
    name: string;
    address: string;
    position: string;
    room: "enough" | "low" | "none";
    free_memory: number | null;
    certificate_s: number | null;
    trouble: string;
    cluster: string;
    has_leader: boolean;
    version: string;
    keys: number | null;
    data_bytes: number | null;
  };
  cluster: {
    name: string;
    leader: string | null;
    leads_ms: number;
    target: number;
    members: number;
    tolerance: number;
  } | null;
  plan: string;
  nodes: ShownNode[];
  parked: number;
  waiting: number;
  workers: number;
  history: Change[];
  shards: SharedWork[];
  queues: Queue[];
  entities: Entities[];
  /** The leader's report is missing or outdated. */
  stale: boolean;
  age_ms: number | null;
  omissions: string[];
  verdict: { level: "good" | "warn" | "bad"; message: string };
  /** Why `quorate status --check` fails. */
  reasons: string[];
  warnings: string[];
  /** Outages first. */
  problems: Problem[];
  unlisted_problems: number;
  paused_sets: string[];
  paused_queues: string[];
  unknown: { checks: string[]; message: string }[];
  /** Sorted by expiry. */
  certificates: Certificate[];
}

/** What the node answers whoever asks it once. */
export interface Snapshot extends Live {
  series: Series;
}
