import type { Range } from './replicas.js';

/** The ranges that are not repaired yet. None crosses a token of the current ring. */
export interface RemainingRanges {
  /** The node's work. */
  ranges: Range[];
  /** The work of other unfinished nodes that has the same replicas, if it was asked for. */
  shared: Range[];
  /** Ranges that have moved, and that no unfinished node of the stage holds. */
  stranded: Range[];
  /** The keys of the nodes that would repair stranded ranges if they ran again. */
  retry: string[];
}

/** The ring as the job knows it. */
export interface RingState {
  /** Changes when tokens, members or keyspaces change. */
  id: string;
  /** This node is no longer in the ring. */
  hasLeft: boolean;
}

/** The kind of a repair. By default it is a full one, of all tables and in all data centers. */
export interface RepairKind {
  tables?: string[];
  dataCenter?: string;
  incremental?: boolean;
}

/**
 * Journals repairs, so that retries keep them and `quorate repairs status` counts them.
 * Needs `import quorate:plugin/repairs@0.1.0;` in wit/world.wit. `add` needs the permission
 * `report-repairs`.
 */
export interface Repairs {
  /** Journals a repair for which Cassandra has reported success. */
  add(
    keyspace: string,
    ranges: { start: string; end: string }[],
    beganMs: number,
    options?: RepairKind & { excludedTables?: string[] },
  ): void;
  /** Returns the part of this node's work that no such repair of the job has covered. */
  remaining(keyspace: string, options?: RepairKind & { sinceMs?: number; shared?: boolean }): RemainingRanges;
  /** Returns the state of the ring. With `refresh`, the ring is read again first. */
  ring(options?: { refresh?: boolean }): RingState;
}

/** The contract's interface `repairs`. Requests and results are JSON. */
export interface RepairsHost {
  addRepaired(repaired: string): void;
  remaining(query: string): string;
  ring(refresh: boolean): string;
}

/** Wraps a host. Commands use `node.repairs`. */
export function repairsOf(host: RepairsHost): Repairs;
