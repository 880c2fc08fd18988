/** The metadata of a file or directory. */
export interface FileFacts {
  /** The path after following links. */
  path: string;
  /** The digest in lower-case hexadecimal. A directory has none. */
  sha256?: string;
  size: number;
  /** The permission bits in octal: `644`. */
  mode: string;
  /** The time of the last change, in milliseconds since 1970 on the node's clock. */
  modifiedMs: number;
  /** Whether the account that runs remote commands can replace the file and keep its owner. */
  replaceable: boolean;
}

/** A file that was read. */
export interface Content {
  readonly bytes: Uint8Array;
  readonly facts: FileFacts;
  /** The content as text. Throws a `Failure` with the code `invalid` if it is not UTF-8. */
  readonly text: string;
}

/** Options of a write. A replaced file keeps its owner and group. */
export interface WriteOptions {
  /** The SHA-256 of the file to replace. Without it, the file must not exist. */
  replaces?: string;
  /** Octal text such as `'644'`. Default: the mode of the replaced file or of a copy's source, or `600`. */
  mode?: string;
  /** A path that receives the replaced file. */
  backup?: string;
  /** Only checks the write, and returns the facts that the file would have. */
  dryRun?: boolean;
}

/** The value of an `upload` argument, which the operator types as `LOCAL` or `LOCAL:REST`. */
export interface Upload {
  /** The local file's name, without its directory. */
  name: string;
  /** The digest, which identifies the file for `Files.put`. */
  sha256: string;
  size: number;
  /** The text after the first colon. */
  rest?: string;
}

/**
 * Reads and writes files on the node. Paths are absolute. Each call runs immediately.
 * Needs `import quorate:plugin/files@0.1.0;` in wit/world.wit. The operator must grant `files`.
 *
 * A `Failure` has a code of remote commands, or `absent`, `too-large`, `changed` (the file is not
 * the expected one, and nothing was written) or `file` (any other error on the node).
 */
export interface Files {
  /** Returns the metadata, or undefined if the path does not exist. */
  stat(path: string): FileFacts | undefined;
  /** Reads a whole file. Fails if it is longer than `maxBytes`. */
  read(path: string, maxBytes: number): Content;
  /** Creates or replaces a file atomically. */
  writeAtomic(path: string, data: string | Uint8Array, options?: WriteOptions): FileFacts;
  /**
   * Like `writeAtomic`, with the content of the `Upload` that has this digest. `render` replaces
   * each `{{NAME}}` with the node's value from `--hosts-variables`.
   */
  put(sha256: string, path: string, options?: WriteOptions & { render?: boolean }): FileFacts;
  /** Like `writeAtomic`, with the content of another file on the node. */
  copy(source: string, path: string, options?: WriteOptions): FileFacts;
  /** Removes a file, which must have this digest. A missing file is not an error. */
  remove(path: string, sha256: string): void;
}

/** The contract's interface `files`. Options and facts are JSON. */
export interface FilesHost {
  stat(path: string): string;
  read(path: string, maxBytes: number): { bytes: Uint8Array; facts: string };
  writeAtomic(path: string, bytes: Uint8Array, options: string): string;
  put(sha256: string, path: string, options: string): string;
  copy(source: string, path: string, options: string): string;
  remove(path: string, sha256: string): void;
}

/** Wraps a host. Commands use `node.files`. */
export function filesOf(host: FilesHost): Files;
