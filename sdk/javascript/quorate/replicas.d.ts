/** A keyspace whose replicas can be computed from the ring. */
export interface Keyspace {
  name: string;
  /** The number of replicas of each range, over all data centers. */
  replicas: number;
}

/** The tokens after `start`, up to and including `end`. It may wrap around the ring. */
export interface Range {
  start: string;
  end: string;
  /** The keys of the replicas in all data centers. */
  replicas: string[];
}

/** A health check that fails on a locked node. */
export interface Unmet {
  node: string;
  /** The health check, as it was requested. */
  gate: string;
  /** The metric's value, if the node reported it. */
  value?: number;
  /** A description for the operator. */
  text: string;
}

/** The state of the locked nodes. The lock is held even if some are down or unhealthy. */
export interface Claimed {
  /** The keys of the nodes that are not `UN`. If there are any, no health check was run. */
  down: string[];
  /** The health checks that still failed after `patienceMs`. */
  unmet: Unmet[];
}

/**
 * Lists token ranges, and locks their replicas against the job's other runs.
 * Needs `import quorate:plugin/replicas@0.1.0;` in wit/world.wit, and no permission.
 */
export interface Replicas {
  /** Returns the keyspaces whose replicas can be computed from the ring. */
  keyspaces(): Keyspace[];
  /** Returns this node's primary ranges. Each range is primary on exactly one node. */
  ranges(keyspace: string): Range[];
  /**
   * Waits until this run has locked all nodes with these keys. A job pauses or stops here.
   * Then waits up to `patienceMs` for the health checks in `gates`, such as `no-repair`. The stage
   * must have `claims: true`. A run holds one lock at a time, at most until it ends.
   */
  claim(nodes: string[], options?: { gates?: string[]; patienceMs?: number }): Claimed;
  /** Releases the lock. No run can lock these nodes for `restMs`. */
  release(restMs?: number): void;
}

/** The contract's interface `replicas`. Requests and results are JSON. */
export interface ReplicasHost {
  keyspaces(): string;
  ranges(keyspace: string): string;
  claim(claim: string): string;
  release(restMs: number): void;
}

/** Wraps a host. Commands use `node.replicas`. */
export function replicasOf(host: ReplicasHost): Replicas;
