/**
 * Writes commands and strategies for quorate in JavaScript or TypeScript.
 *
 * A command is a function that gets a node, asks for one action after another, looks at what came
 * back and decides. A strategy is a function from the targets of a job to groups of them. Neither
 * reaches anything that the host doesn't hand it: no files, no network, no clock but the job's.
 *
 * All times are milliseconds, rounded up to whole ones. No time limit is undefined: one of 0 is over
 * at once for a wait, and `invalid` for an action. Whatever a function throws ends its run: a
 * `Failure` with its code, anything else with the code `exception`.
 *
 * Whatever people are told (summaries, messages, lines) is shown as text. The words of an action
 * have to be text themselves: others are a `Failure` with the code `invalid`, and nothing runs.
 */

import type { Backups } from './backups.js';
import type { Settings } from './blocks.js';
import type * as contract from './contract.js';
import type { Cql } from './cql.js';
import type { Files, Upload } from './files.js';
import type { Jmx } from './jmx.js';
import type { Machines, NewMachine } from './machines.js';
import type { Repairs } from './repairs.js';
import type { Replicas } from './replicas.js';
import type { Results } from './results.js';

export { DEFAULT_PASSWORD, RANDOM_PASSWORD, quoteName, quoteString } from './cql.js';
export { JMX_UNAVAILABLE, beanProperty } from './jmx.js';
export { ServiceCommand } from './service.js';
export type { BackupContext, Backups, RingRecord } from './backups.js';
export type { CassandraPaths, SettingValue, Settings } from './blocks.js';
export type { Cql, CqlLogin, CqlOptions, CqlRows, CqlValue } from './cql.js';
export type { Content, FileFacts, Files, Upload, WriteOptions } from './files.js';
export type { AttributeChange, AttributeValue, Jmx, JmxOperation, JmxOptions, JmxValue, WritableValue } from './jmx.js';
export type { Machine, Machines, NewMachine } from './machines.js';
export type { RemainingRanges, RepairKind, Repairs, RingState } from './repairs.js';
export type { Claimed, Keyspace, Range, Replicas, Unmet } from './replicas.js';
export type { NodeValue, Results } from './results.js';
export type { contract };

/** The version of this SDK. */
export const VERSION: string;

/**
 * The code of a `Failure` that leaves the node without some of its data. The node then counts as
 * unavailable until its command has run again.
 */
export const STAYS_OUT: 'stays-out';

/** The `state` of a new host that has not begun to join, and of a node that has left. */
export const NOT_IN_RING: '--';

/** As the last argument of a script, this expands to the job's nodetool command. */
export const NODETOOL_CALL: '{quorate:nodetool}';

/** What a command does to the node that it runs on: nothing, slow it, or take it down for a while. */
export type Impact = 'none' | 'load' | 'down';

/** A change of a whole cluster, before or after which there is no ring. */
export type ClusterChange = 'create' | 'delete';

/** One argument, given as `--NAME`. */
export interface Argument extends contract.Argument {}

/** What a strategy says of itself. */
export interface StrategyManifest extends contract.StrategyManifest {}

/** What a command says of itself. */
export interface Manifest extends Omit<contract.Manifest, 'permissions'> {
  /** The permissions that it needs besides its imports, such as `report-repairs`. */
  permissions?: (contract.Permission | (string & {}))[];
}

/** One pass over nodes, with any members. `contract.Stage` has exactly those that the host knows. */
export interface Stage {
  name: string;
  impact?: Impact;
  /** With the impact `load` or `down`: each run changes the ring in this way. */
  change?: RingChange;
  /** Without `change`: each run starts these streams, and the host monitors them. */
  streams?: { kind: 'rebuild' | 'bulk-load'; stallMs?: number };
  /** With the impact `load` or `down`: no run starts while a node joins, leaves or moves. */
  needsStableRing?: boolean;
  /** A node's remaining repairs are all ranges that it holds, not only its primary ranges. */
  allRanges?: boolean;
  /** Leaves out the racks that cannot get a range of the nodes that later stages take out. */
  receiversOnly?: boolean;
  /** Keyspaces that the removal of a dead node may leave with fewer nodes than replicas. */
  acceptFewerReplicas?: string[];
  /** The state that a job leaves if it ends in this stage, and how to undo that. */
  ifStopped?: string;
  /** With the impact `none`: the stage starts a cluster's first node, or stops all nodes for good. */
  clusterChange?: ClusterChange;
  /** Nodes may have closed CQL ports in this stage, and count as healthy without them. */
  withoutClients?: boolean;
  /** Machines that the job needs. The host adds a new host for each, and calls `plan` again. */
  newMachines?: NewMachine[];
  /** The stage uses `Node.machines`, so a job without a provider is refused. */
  needsProvider?: boolean;
  /** Notes on the job's result that the plan already knows. */
  notes?: ResultNote[];
  [member: string]: unknown;
}

/** A change of the ring. The host starts one run at a time, and only while the change is safe. */
export interface RingChange extends contract.RingChange {}

/** The input of a plan. `targets` and `newHosts` are keys. */
export interface PlanContext {
  cluster: string;
  nodes: NodeFacts[];
  targets: string[];
  newHosts: string[];
  /** The `replication` map of each keyspace that has replicas. */
  replication?: Record<string, Record<string, string>>;
  /** The plan is for the checks of a dry run. Only a command with `dryRunStages` gets this call. */
  dryRun?: boolean;
}

/** How a run ended well. */
export interface Outcome {
  status: 'done' | 'skipped';
  summary: string;
}

/** The command did its work; what it did, in a few words. */
export function done(summary: string): Outcome;
/** There was nothing to do on this node; the reason. */
export function skipped(summary: string): Outcome;

/** A statement for the last line of the job. */
export type ResultNote =
  | { kind: 'partial' | 'product' | 'next-step'; text: string }
  | { kind: 'share'; of: string; billionths: number };
/** States that the job's result is partial. */
export function partialResult(text: string): ResultNote;
/** States that this fraction of a subject, from 0 to 1, is covered. */
export function coveredShare(of: string, fraction: number): ResultNote;
/** Names what the job has made, such as a backup. */
export function product(text: string): ResultNote;
/** Names a step that must follow the job. */
export function nextStep(text: string): ResultNote;

/** A run that failed: a short word for programs (`exit`, `usage`, …) and a message for people. */
export class Failure extends Error {
  constructor(code: string, message: string, extra?: Failure['extra']);
  code: string;
  /** The remedy and the argument at fault, or the details of a failed call to the host. */
  extra: contract.ErrorExtra;
}

/**
 * Makes a function the command of this component. `plan` refuses arguments, with a `Failure`,
 * while nothing is touched yet, and may give stages. Its first call has no cluster and no nodes.
 */
export function command(
  manifest: Manifest,
  run: (node: Node, args: Args) => Outcome,
  plan?: (args: Args, context: PlanContext) => Stage[] | { stages?: Stage[] } | void,
): void;

/** Makes a function the strategy of this component. */
export function strategy(manifest: StrategyManifest, propose: (view: View, args: Args) => Group[]): void;

/** A node as the cluster shows it. */
export interface NodeFacts extends contract.NodeFacts {}

/** What is kept of a stream. The whole of it is on the operator's disk. */
export class Output {
  constructor(head?: Uint8Array, tail?: Uint8Array, totalBytes?: number);
  readonly head: Uint8Array;
  /** The last bytes, where the stream was longer than the head; else empty. */
  readonly tail: Uint8Array;
  readonly totalBytes: number;
  /** Whether bytes between head and tail are left out. */
  get isTruncated(): boolean;
  /**
   * All of it as text. Where its middle is left out that is a `Failure`, code `truncated`: half a
   * list mustn't pass for a whole one. `head` and `tail` are there all the same.
   */
  get text(): string;
  /** What was written last, in one line. */
  get lastLine(): string;
}

/** The last line that isn't blank, without control characters, of 200 characters at most. */
export function lastLine(text: string): string;

/** An action that ran to its end, well or not. */
export class Finished {
  constructor(end: { code?: number; signal?: number; stdout?: Output; stderr?: Output });
  /** Its exit status; undefined where a signal ended it. */
  readonly code?: number;
  readonly signal?: number;
  readonly stdout: Output;
  readonly stderr: Output;
  /** Whether it ended with status 0. */
  get succeeded(): boolean;
}

/** What belongs to an action beside its program. */
export interface Options extends contract.ActionOptions {
  stdin?: string | Uint8Array;
}

/**
 * An action. Nothing runs before `check` or `finish`, and a run that never asks for one of them fails
 * at its end.
 */
export interface Call {
  with(options: Options): Call;
  /** Sets the name that errors use instead of the command line. */
  titled(title: string): Call;
  /** Runs it to its end, whatever its exit. A `Failure`: it can't be known how it ended. */
  finish(): Finished;
  /** Runs it to its end, which must be exit status 0: else a `Failure` with the code `exit`. */
  check(): Finished;
}

/** The node that a command runs on, and through it everything that the host does for it. */
export class Node {
  /** Commands get theirs ready-made. */
  constructor(host: unknown, facts: NodeFacts, context: Node['context']);
  /** The node as it was when the run began. */
  readonly facts: NodeFacts;
  readonly context: Omit<contract.RunContext, 'arguments'>;
  /** The keys of the new hosts that were not in the ring when the job was created. */
  get newHosts(): string[];
  /** Cassandra's release when the run began, where it was known. */
  get version(): string | undefined;
  /** The node's files. wit/world.wit must import `files`. */
  get files(): Files;
  /** Token ranges and replica locks. wit/world.wit must import `replicas`. */
  get replicas(): Replicas;
  /** The job's repaired and remaining ranges. wit/world.wit must import `repairs`. */
  get repairs(): Repairs;
  /** The cluster's history of backups. wit/world.wit must import `backups`. */
  get backups(): Backups;
  /** CQL statements. wit/world.wit must import `cql`, `cql-change` or both. */
  get cql(): Cql;
  /** Metrics and other MBeans. wit/world.wit must import `jmx`. */
  get jmx(): Jmx;
  /** The machines of the cluster's provider. wit/world.wit must import `machines`. */
  get machines(): Machines;
  /** Cassandra's paths and settings. wit/world.wit must import `settings`, or `settings-change` to edit. */
  get settings(): Settings;
  /** Values for later stages, and the job's report. wit/world.wit must import `results`. */
  get results(): Results;
  /**
   * Refuses a node that is down while it joins, or is being removed or replaced. A stop and a start
   * check this too; call it first if the command changes something before them.
   */
  checkMayStart(): void;
  /**
   * Checks the service, drains the node if it is up, stops Cassandra, and verifies the stop.
   * wit/world.wit must import `service`, and the stage needs the impact `down`.
   */
  stopCassandra(options?: { drain?: boolean }): void;
  /** Starts Cassandra. Call `waitHealthy` afterwards. */
  startCassandra(): void;
  /** Returns a copy of `args` with the changes made by `quorate set`. wit/world.wit must import `tunables`. */
  tuned(args: Args): Args;
  /** A line for the person who watches. `warning` is `warn`, and another level `info`. */
  log(text: string, level?: 'debug' | 'info' | 'warn' | 'error'): void;
  /** What this node does now, in a short phrase, and how far it is, where that is known. */
  progress(text: string, done?: number, total?: number): void;
  /** Adds a note to the job's last line. It has no effect if this run fails. */
  note(note: ResultNote): void;
  /** The notes that this run has added. */
  readonly notes: ResultNote[];
  /** Sleeps; costs nothing and survives a crash of the host. */
  sleep(durationMs: number): void;
  /** Milliseconds since 1970, the same when a run is repeated. `Date.now()` stands still. */
  now(): number;
  /** From 0 to below 1, the same when a run is repeated. `Math.random()` is the same on all nodes. */
  random(): number;
  /** Every node of the cluster, in ring order. */
  topology(): NodeFacts[];
  /** This node's facts, read anew. */
  refresh(): NodeFacts;
  /**
   * Waits until every gate of the node holds; gives the node as it is then. A `Failure` with the
   * code `timed-out` where the limit passes.
   */
  waitHealthy(timeoutMs?: number): NodeFacts;
  /** The same for any `Condition` of the contract: `{ condition: 'mode', is: 'NORMAL' }`. */
  wait(condition: { condition: string; is?: string; below?: number; from?: string }, timeoutMs?: number): NodeFacts;
  /** nodetool with these arguments; the host adds path, host, port and credentials. */
  nodetool(...args: string[]): Call;
  /** A program with its arguments; no shell splits or expands them. */
  shell(...argv: string[]): Call;
  /** A script of the command's own text; its first line says what runs it, else `sh`. */
  script(text: string | Uint8Array, ...args: string[]): Call;
  /**
   * Like `script`, on the target with this key, and without standard input. wit/world.wit must
   * import `peer-script`. The script must only read: it does not wait for that node's turn, and may
   * run again after a crash. Its output is journalled, so it must not print secrets.
   */
  peerScript(key: string, text: string | Uint8Array, ...args: string[]): Call;
  /**
   * Reads a whole file of the target with this key. wit/world.wit must import `peer-files`. A replay
   * reads the file again, and ends the run if the file has changed.
   */
  readPeer(key: string, path: string, maxBytes: number): Uint8Array;
}

/**
 * Arguments by name. One that wasn't given and has no default is undefined. The host has checked
 * the values against the manifest; a name that it doesn't have and a value of another type are a
 * `Failure` with the code `usage`.
 */
export class Args {
  constructor(values?: Record<string, unknown>);
  /** A text, or a file's text. */
  text(name: string): string | undefined;
  /** Every text of a repeated argument. */
  texts(name: string): string[];
  flag(name: string): boolean;
  /** A whole number, which is exact or a `Failure`. */
  integer(name: string): number | undefined;
  /** Every whole number of a repeated argument. */
  integers(name: string): number[];
  durationMs(name: string): number | undefined;
  /** Every duration of a repeated argument. */
  durationsMs(name: string): number[];
  /** A local file that `node.files.put` can send to the node. */
  upload(name: string): Upload | undefined;
  /** Every upload of a repeated argument. */
  uploads(name: string): Upload[];
}

/** A target of the job. */
export interface StrategyNode {
  id: number;
  key: string;
  dataCenter: string;
  /** Racks of two data centers may have the same name. */
  rack: string;
  state: string;
  /** Only a node that is `waiting` can be proposed. A newer host may have further words. */
  phase: 'waiting' | 'running' | 'confirming' | 'done' | 'skipped' | 'failed' | (string & {});
  /** What the command took on this node the last time, where that is known. */
  pastDurationMs?: number;
  /** The least number of further nodes that may go out in any replica set of this node. */
  slack?: number;
  /** Cassandra's release, if it is known. */
  version?: string;
  /** True if the node was a seed when the job was created. `needs` must list `seeds`. */
  seed?: boolean;
  /** The size of its data when the job was created, if known. `needs` must list `load`. */
  loadBytes?: number;
}

/** The whole of what a strategy knows: the targets, in the same order at every call. */
export interface View {
  cluster: string;
  nodes: StrategyNode[];
}

/** Nodes that may be out together. A group starts when the one before it is confirmed. */
export interface Group extends contract.Group {}
