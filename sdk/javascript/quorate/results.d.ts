// Values that runs hand to later stages, and the job's report: `node.results`.

/** The result of one target in an earlier stage. */
export interface NodeValue<T = unknown> {
  /** The target's key. */
  node: string;
  status: 'done' | 'skipped' | 'failed' | 'not-selected';
  /** Undefined if the target did not run, has failed, or has set no value. */
  value?: T;
}

/**
 * Values and the report are journalled, so they must hold no secret. A `Failure` has the code
 * `invalid` or `too-large`.
 */
export interface Results {
  /** Returns the keys of all targets of the job. */
  targets(): string[];
  /**
   * Sets the value that later stages can read. Its keys keep their spelling. The targets share 64 MiB
   * of JSON equally, but the limit of one run is at least 8 KiB and at most 4 MiB.
   */
  setValue(value: unknown): void;
  /** Returns the results of an earlier stage: one for each target, also if it has no value. */
  values<T = unknown>(stage: string): NodeValue<T>[];
  /** Returns the result of the target with this key in an earlier stage. */
  valueOfNode<T = unknown>(stage: string, key: string): NodeValue<T>;
  /** Adds lines to the report, which is printed when the job ends. */
  print(text: string): void;
  /** Adds a table. Tables of several nodes with the same columns are shown as one. */
  printTable(columns: string[], rows: Iterable<unknown[]>): void;
  /** Reports a problem without failing the node. The job exits with 6, and a server raises an alarm. */
  addFinding(text: string): void;
}

/** A `NodeValue` as the contract has it. */
export type EncodedValue = Omit<NodeValue, 'value'> & { json?: string };

/** The contract's interface `results`. */
export interface ResultsHost {
  jobTargets(): string[];
  setValue(json: string): void;
  stageValues(stage: string): EncodedValue[];
  valueOfNode(stage: string, key: string): EncodedValue;
  printText(text: string): void;
  printTable(columns: string[], rows: string[][]): void;
  addFinding(text: string): void;
}

/** Wraps a host. Commands use `node.results`. */
export function resultsOf(host: ResultsHost): Results;
