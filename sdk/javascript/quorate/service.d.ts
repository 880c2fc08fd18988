import type { Args, Argument, Node } from './index.js';

/** The value of `--service`, which stops and starts Cassandra. A cluster's saved `service` fills it in. */
export class ServiceCommand {
  /** Reads `--service`. Fails with the code `usage` if it is no command line with `{verb}`. */
  constructor(args: Args);
  /** Describes `--service`. A manifest with `programs` must list `service`. */
  static argument(): Argument;
  /** Returns the program and its arguments for a verb. */
  argv(verb: string): string[];
  /** Checks that the login can stop and start the service. Call it before a drain. */
  check(node: Node): void;
  /**
   * Stops the service, and waits up to two minutes for Cassandra to end. A nodetool inside Cassandra's
   * container cannot confirm that, so a timeout is only a warning: give the command the gate `new-process`.
   */
  stop(node: Node): void;
  /** Starts the service. */
  start(node: Node): void;
}
