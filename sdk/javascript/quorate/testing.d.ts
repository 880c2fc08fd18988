// For unit tests of a command: a host that answers calls from a script.
import type { CqlOptions, Failure, Finished, Node, NodeFacts, Options, Outcome, WriteOptions } from './index.js';

/** A part of the job's report. */
export type ReportItem = { text: string } | { table: { columns: string[]; rows: string[][] } } | { finding: string };

/** The facts of a node that is up. */
export const FACTS: NodeFacts;

/** Returns the node `nNUMBER`, with an address of its own. `facts` override `FACTS`. */
export function member(number: number, facts?: Partial<NodeFacts>): NodeFacts;

/** Returns the result of a remote command with this exit status and output. */
export function exited(code?: number, stderr?: string, stdout?: string): Finished;

/**
 * Answers calls in the order of its script, and throws on any other call. Each entry is a call and
 * its reply. Any reply can be a `Failure`.
 *
 * | call | reply |
 * | --- | --- |
 * | `nodetool ARGS`, `shell ARGV`, `script [INTERPRETER] ARGS` | `exited(…)` |
 * | `peer-script KEY [INTERPRETER] ARGS` | `exited(…)` |
 * | `peer-read KEY PATH` | bytes, or a string |
 * | `wait CONDITION`, `refresh KEY` | `NodeFacts` |
 * | `topology` | `NodeFacts`, or a list of them |
 * | `stat PATH` | `FileFacts`, or none for a missing file |
 * | `read PATH` | `{ bytes, facts }`; `bytes` may be a string |
 * | `write PATH`, `put PATH`, `copy SOURCE PATH` | `FileFacts` |
 * | `keyspaces`, `ranges KEYSPACE`, `claim KEY KEY` | `Keyspace[]`, `Range[]`, `Claimed` |
 * | `tunables` | an object with the changed arguments |
 * | `cql STATEMENT`, `cql-change STATEMENT` | `CqlRows`, or none for no rows |
 * | `jmx read BEAN ATTRIBUTE BEAN ATTRIBUTE [on KEY]` | a list with a value or a `Failure` for each attribute |
 * | `jmx invoke NAME [KEYSPACE TABLE] [PATH] [on KEY]` | the result |
 * | `jmx set BEAN ATTRIBUTE VALUE`; a text has no quotes | `{ before, after }` |
 * | `jmx names PATTERN [on KEY]` | a list of names. Unless a `jmx` call is next, all fail with `jmx-unavailable` |
 * | `repairs add KEYSPACE` | none |
 * | `repairs remaining KEYSPACE` | `RemainingRanges` |
 * | `repairs ring`, `repairs ring refresh` | `RingState` |
 * | `backups context` | `BackupContext` |
 * | `backups group-rings` | a list of numbers |
 * | `backups job-state JOB` | a string |
 * | `backups report` | none |
 * | `machines create`, `machines find KEY` | `Machine`, or none if `find` finds none |
 * | `service check-may-start`, `service stop [no-drain]`, `service start` | none, or `exited(…)` |
 * | `settings paths`, `settings read KEY KEY` | `CassandraPaths`, `SettingValue[]` |
 * | `settings-change edit KEY=VALUE REMOVED_KEY`, `settings-save save KEY=VALUE KEY=VALUE` | a boolean |
 * | `results targets`, outside a cluster | a list of keys |
 * | `results values STAGE`, `results value-of STAGE KEY`, unless `runStage` ran it | `NodeValue[]` |
 * | `sleep MS`, `remove PATH`, `release MS`, `machines stop KEY`, `machines delete KEY` | none |
 */
export class Scripted {
  constructor(...script: [call: string, reply?: unknown][]);
  /** Progress as `> PHRASE` and log lines as `LEVEL: TEXT`, in order. */
  shown: string[];
  /** The options of each remote command. */
  options: Options[];
  /** The time limit of each wait. */
  limits: (number | undefined)[];
  /** The content and options of each `write`, `put` and `copy`. Only `write` has content. */
  written: { bytes: Uint8Array; options: WriteOptions & { render?: boolean } }[];
  /** The request of each `claim`. */
  claims: { nodes: string[]; gates: string[]; patienceMs: number }[];
  /** The contract's `RepairedRanges` of each `repairs add`. */
  repaired: Record<string, unknown>[];
  /** The contract's `BackupReport` of each `backups report`. */
  backupReports: Record<string, unknown>[];
  /** The options of each CQL statement. */
  cqlOptions: CqlOptions[];
  /** The value that was set last. */
  value: unknown;
  /** The texts, tables and findings so far. */
  report: ReportItem[];
  /** The result of `node.now()`. It begins at 2026-01-01 and advances with each sleep. */
  nowMs: number;
  /** Returns the node `n1` in the stage `main`. `facts` override `FACTS`. */
  node(facts?: Partial<NodeFacts>): Node;
  /** Like `node`, in another stage. */
  nodeIn(stage: string, facts?: Partial<NodeFacts>): Node;
  /** Throws if an expected call was not made, or a remote command was created and never run. */
  assertFinished(): void;
}

/**
 * The targets of a job, in ring order, each with the script of its own runs. Every host answers
 * `topology` with all of them, unless that call is next in its script.
 */
export class ScriptedCluster {
  constructor(...nodes: [facts: NodeFacts, host: Scripted][]);
  /** Returns the node with this key, in the stage `main`. */
  node(key: string): Node;
  /** Like `node`, in another stage. */
  nodeIn(stage: string, key: string): Node;
  /** Like `nodeIn`, as the only node of a stage with `once`. */
  onlyNodeIn(stage: string, key: string): Node;
  /** Runs a stage on every node, and returns the outcomes. Later stages can read its values. */
  runStage(stage: string, run: (node: Node) => Outcome): (Outcome | Failure)[];
  /** Throws if a node has not made all calls of its script. */
  assertFinished(): void;
}
