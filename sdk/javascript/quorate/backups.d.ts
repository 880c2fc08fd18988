/** The contract's JSON object by which a ring is recognised. Store it with the backup. */
export type RingRecord = Record<string, unknown>;

/** The facts about the job that a backup command needs. */
export interface BackupContext {
  /** The job's ring. */
  ring: RingRecord;
  /** A server runs the job, so removing the last complete backup should need an approval. */
  hasApprovals: boolean;
  /** The node of the last drill that passed. */
  lastDrilled?: string;
  /** The last drills, oldest first. One that failed has the `created-ms` of damaged backups. */
  drills?: { at: number; tag?: string; node?: string; damaged?: number[] }[];
  /** The replication map of each keyspace, as in CQL. */
  replication: Record<string, Record<string, string>>;
}

/**
 * Reports backups, so that `quorate repairs status` and the backup alarm count them.
 * Needs `import quorate:plugin/backups@0.1.0;` in wit/world.wit. Reports need the permission
 * `report-backups`.
 */
export interface Backups {
  /** Returns the job's ring, and whether a server runs the job. */
  context(): BackupContext;
  /** Returns a number for each record: the same for one ring, and 0 for the job's. */
  groupRings(rings: RingRecord[]): number[];
  /** Returns the state of another job of the cluster. */
  jobState(job: string): 'open' | 'closed' | 'unknown';
  /** Says that this job makes a backup. A complete one counts once all nodes are done. */
  reportMade(backup: { complete: boolean }): void;
  /** Says that this job, which has the role `drill`, restores a node's part of a backup. */
  reportDrill(tag: string, node: string, backupCreatedMs: number): void;
  /** Changes the backups of the jobs created at these times. No `ring` means the job's. */
  reportChanged(createdMs: number[], to: 'damaged' | 'intact' | 'removed', options?: { ring?: RingRecord }): void;
}

/** The contract's interface `backups`. Requests and results are JSON. */
export interface BackupsHost {
  backupContext(): string;
  groupRings(rings: string): string;
  jobState(job: string): string;
  reportBackups(report: string): void;
}

/** Wraps a host. Commands use `node.backups`. */
export function backupsOf(host: BackupsHost): Backups;
