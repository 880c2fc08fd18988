// CQL statements: `node.cql`. wit/world.wit must import `cql` for `query`, and `cql-change` for
// `execute`. Each is a permission.

/** The handle of a fresh random password that nobody keeps. */
export const RANDOM_PASSWORD: '{quorate:random-password}';

/** The handle of the password that Cassandra gives its role `cassandra`. */
export const DEFAULT_PASSWORD: '{quorate:default-password}';

/** Returns `text` as a string literal. Do not quote a handle. */
export function quoteString(text: string): string;

/** Returns `name` as a quoted identifier, which keeps its case. */
export function quoteName(name: string): string;

/** A role to log in as. */
export interface CqlLogin {
  user: string;
  /** A handle: the value of a secret argument, or `DEFAULT_PASSWORD`. */
  password: string;
}

/** The coordinator, login and limits of a statement. */
export interface CqlOptions {
  /** The coordinator's key; for a change, that of a target. If absent, the current node. */
  node?: string;
  /** If absent, `LOCAL_QUORUM`. */
  consistency?: string;
  /** Replaces the job's CQL login. */
  login?: CqlLogin;
  /** Connects to 127.0.0.1 on the node, through an SSH tunnel. */
  loopback?: boolean;
  /** If absent, one minute. */
  timeoutMs?: number;
}

/** The value of a column. An integer is a `bigint` only if a `number` cannot hold it exactly. */
export type CqlValue = null | boolean | number | bigint | string | CqlValue[] | { [key: string]: CqlValue };

/** The result of a statement. */
export interface CqlRows {
  columns: string[];
  /** Each row's values, in the order of the columns. */
  rows: CqlValue[][];
  warnings: string[];
}

/**
 * Runs statements. A `Failure` has the code `cql-login`, `cql-unreachable`, `cql-unavailable` or
 * `cql`, unless quorate itself refused the statement.
 */
export interface Cql {
  /** Runs one `SELECT`, `LIST` or `DESCRIBE`. The journal keeps the rows. */
  query(statement: string, options?: CqlOptions): CqlRows;
  /** Runs any other statement. It is sent again after a crash, so it must be idempotent. */
  execute(statement: string, options?: CqlOptions): CqlRows;
}

/** The contract's interfaces `cql` and `cql-change`. Options and results are JSON. */
export interface CqlHost {
  queryCql(statement: string, options: string): string;
  executeCql(statement: string, options: string): string;
}

export function cqlOf(host: CqlHost): Cql;
