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
import type { Cql } from './cql.js';
import type { Files, Upload } from './files.js';
import type { Machines, NewMachine } from './machines.js';
import type { Repairs } from './repairs.js';
import type { Replicas } from './replicas.js';

export { DEFAULT_PASSWORD, RANDOM_PASSWORD, quoteName, quoteString } from './cql.js';
export { ServiceCommand } from './service.js';
export type { BackupContext, Backups, RingRecord } from './backups.js';
export type { Cql, CqlLogin, CqlOptions, CqlRows, CqlValue } from './cql.js';
export type { Content, FileFacts, Files, Upload, WriteOptions } from './files.js';
export type { Machine, Machines, NewMachine } from './machines.js';
export type { RemainingRanges, RepairKind, Repairs, RingState } from './repairs.js';
export type { Claimed, Keyspace, Range, Replicas, Unmet } from './replicas.js';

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
export interface Argument {
  /** Lower-case letters, digits and dashes. */
  name: string;
  /** `duration` is typed as `90s` and given as milliseconds, `file` is given as its text. */
  kind: 'text' | 'integer' | 'flag' | 'duration' | 'file' | 'upload';
  /** One line for `--help`. */
  help: string;
  required?: boolean;
  /** Text, as it would be typed. */
  default?: string;
  /** May be given more than once. */
  repeated?: boolean;
  /** Taken without `--NAME`, with all that follows `--`. */
  trailing?: boolean;
  /** A single text that is typed without `--NAME`. A command has at most one. */
  positional?: boolean;
  /**
   * One text, given as `file:PATH`, `env:NAME` or `exec:COMMAND`. Its value is a handle, which
   * stands for a password in `Node.cql`.
   */
  secret?: boolean;
  /** Names of arguments that can't be given beside this one. */
  conflicts?: string[];
  /** The value is a command line, whose first word `shell` may run. */
  program?: boolean;
  /** `quorate set` can change the value while the job runs: see `Node.tuned`. */
  tunable?: boolean;
  /** The value lists hosts that are to join the cluster; they become targets. */
  newHosts?: boolean;
  /** Giving it overrides a safety check. On a server, that needs an admin or a second operator. */
  needsApproval?: boolean;
}

/** What a strategy says of itself. */
export interface StrategyManifest {
  /** As typed: letters, digits, dashes and underscores. */
  name: string;
  version: string;
  /** One line for `--help`. */
  summary: string;
  arguments?: Argument[];
  /** Asked again whenever a node is confirmed, not only when the map of the cluster changes. */
  dynamic?: boolean;
  minimumHost?: string;
}

/** What a command says of itself. */
export interface Manifest extends Omit<StrategyManifest, 'dynamic'> {
  impact: Impact;
  /** Names of the stages that may have less impact. */
  lighterStages?: string[];
  /** The strategy used where none is given. */
  strategy?: string;
  /** Whether clusters run at the same time where nothing is said. */
  clusterParallel?: boolean;
  /** Whether data centers run at the same time where nothing is said. */
  dcParallel?: boolean;
  /** Conditions beyond the host's own that must hold before a node counts as back. */
  gates?: string[];
  /** Programs that `shell` may run; none: any. */
  programs?: string[];
  /** Environment variables that it sets for those programs. */
  variables?: string[];
  /** The command creates or deletes a whole cluster. */
  clusterChange?: ClusterChange;
  /** The command imports CQL, but can work without it. */
  optionalCql?: boolean;
  /** If new hosts are listed, the job runs on them alone and reads no ring. */
  optionalRing?: boolean;
  /** The runs' standard output is the command's answer, and is printed unchanged. */
  report?: boolean;
  /** The permissions that it needs besides its imports, such as `report-repairs`. */
  permissions?: string[];
}

/** One pass over nodes, with the members of the contract's `Stage` in camel case: `noWayBack`. */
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
export interface RingChange {
  kind: 'join' | 'replace' | 'leave' | 'remove' | 'assassinate' | 'stop';
  /** The key of the dead node that is replaced or removed. */
  dead?: string;
  /** The keys of other dead nodes, which do not hold the change. */
  alsoDead?: string[];
  /** Keyspaces that may lose the ranges of which no live replica is left. */
  acceptLoss?: string[];
  /** The change may add or remove a rack. */
  allowRackChange?: boolean;
  /** The stage's joins add whole data centers, or its leaves remove them. */
  wholeDataCenter?: boolean;
  /** The time without a streamed byte after which the host reports a stall. */
  stallMs?: number;
}

/** The input of a plan. `targets` and `newHosts` are keys. */
export interface PlanContext {
  cluster: string;
  nodes: NodeFacts[];
  targets: string[];
  newHosts: string[];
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
  | { kind: 'partial' | 'next-step'; text: string }
  | { kind: 'share'; of: string; billionths: number };
/** States that the job's result is partial. */
export function partialResult(text: string): ResultNote;
/** States that this fraction of a subject, from 0 to 1, is covered. */
export function coveredShare(of: string, fraction: number): ResultNote;
/** Names a step that must follow the job. */
export function nextStep(text: string): ResultNote;

/** A run that failed: a short word for programs (`exit`, `usage`, …) and a message for people. */
export class Failure extends Error {
  constructor(code: string, message: string, extra?: Failure['extra']);
  code: string;
  /** Of one that the host tells: the end of what an action had printed, and when it gave up. */
  extra: { stdout?: string; stderr?: string; timeoutMs?: number; gate?: string };
}

/**
 * Makes a function the command of this component. `plan` refuses arguments, with a `Failure`,
 * while nothing is touched yet, and may give stages. Its first call has no cluster and no nodes.
 */
export function command(
  manifest: Manifest,
  run: (node: Node, args: Args) => Outcome,
  plan?: (args: Args, context: PlanContext) => Stage[] | void,
): void;

/** Makes a function the strategy of this component. */
export function strategy(manifest: StrategyManifest, propose: (view: View, args: Args) => Group[]): void;

/** A node as the cluster shows it. */
export interface NodeFacts {
  key: string;
  hostId?: string;
  address: string;
  dataCenter: string;
  rack: string;
  /** Two letters, as `nodetool status` prints them: `UN`, `DN`, `UJ`, … */
  state: string;
  /** Cassandra's release, where it is known: `5.0.4`. */
  version?: string;
  /** The node's own report, set only by `Node.refresh`. */
  live?: {
    /** The gossip generation: about when Cassandra started, in seconds since 1970. */
    generation?: number;
    /** Whether the node accepts CQL clients. */
    serving?: boolean;
    /** The mode from `nodetool netstats`: `NORMAL`. */
    mode?: string;
    /** Identifies the current boot of the machine. */
    boot?: string;
  };
}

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
export interface Options {
  timeoutMs?: number;
  /** What to do where it can't be known whether it ended; `fail` where nothing is said. */
  onLost?: 'fail' | 'again' | 'expected';
  /** Variables added to the environment of a program or a script. */
  env?: Record<string, string>;
  stdin?: string | Uint8Array;
  /** Runs a script in place of what its first line says. */
  interpreter?: string;
  /** The output is for the command, and shown to nobody. */
  internal?: boolean;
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
  readonly context: {
    job: string;
    stage: string;
    attempt: number;
    cluster: string;
    timeoutMs?: number;
    /** The number of the job's targets that take no part in this stage; absent if 0. */
    leftOut?: number;
    newHosts?: string[];
    /** The node's position among the stage's targets; absent if 0. */
    targetIndex?: number;
    targetCount?: number;
    /** When the job was created, in milliseconds since 1970. */
    createdMs?: number;
  };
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
  /** The machines of the cluster's provider. wit/world.wit must import `machines`. */
  get machines(): Machines;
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
}

/** The whole of what a strategy knows: the targets, in the same order at every call. */
export interface View {
  cluster: string;
  nodes: StrategyNode[];
}

/** Nodes that may be out together. A group starts when the one before it is confirmed. */
export interface Group {
  /** Ids, the preferred ones first. */
  nodes: number[];
  maxOut?: number;
  pauseAfter?: boolean;
}
