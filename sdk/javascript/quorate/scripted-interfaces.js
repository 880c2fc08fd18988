// The part of `Scripted` that answers calls about files, replicas and tunables. testing.d.ts lists
// the calls and their replies.
import { bytes, fromContract, toContract } from './sent.js';

/** @param {unknown} reply */
const json = (reply) => JSON.stringify(toContract(reply) ?? null);

export class ScriptedInterfaces {
  #next;
  /** @type {import('./testing.js').Scripted['written']} */
  written = [];
  /** @type {import('./testing.js').Scripted['claims']} */
  claims = [];

  /** @param {(call: string) => unknown} next Returns the reply to the script's next call. */
  constructor(next) {
    this.#next = next;
  }

  /** @type {(call: string, content: Uint8Array, options: string) => string} */
  #write = (call, content, options) => {
    this.written.push({ bytes: content, options: fromContract(JSON.parse(options)) });
    return json(this.#next(call));
  };

  /** @type {import('./files.js').FilesHost['stat']} */
  stat = (path) => json(this.#next(`stat ${path}`));

  /** @type {import('./files.js').FilesHost['read']} */
  read = (path) => {
    const content = /** @type {{ bytes: unknown, facts: unknown }} */ (this.#next(`read ${path}`));
    return { bytes: bytes(content.bytes), facts: json(content.facts) };
  };

  /** @type {import('./files.js').FilesHost['writeAtomic']} */
  writeAtomic = (path, content, options) => this.#write(`write ${path}`, content, options);

  /** @type {import('./files.js').FilesHost['put']} */
  put = (_, path, options) => this.#write(`put ${path}`, new Uint8Array(), options);

  /** @type {import('./files.js').FilesHost['copy']} */
  copy = (source, path, options) => this.#write(`copy ${source} ${path}`, new Uint8Array(), options);

  /** @type {import('./files.js').FilesHost['remove']} */
  remove = (path) => void this.#next(`remove ${path}`);

  keyspaces = () => json(this.#next('keyspaces'));

  /** @type {import('./replicas.js').ReplicasHost['ranges']} */
  ranges = (keyspace) => json(this.#next(`ranges ${keyspace}`));

  /** @type {import('./replicas.js').ReplicasHost['claim']} */
  claim = (request) => {
    const claim = fromContract(JSON.parse(request));
    this.claims.push(claim);
    return json(this.#next(['claim', ...claim.nodes].join(' ')));
  };

  /** @type {import('./replicas.js').ReplicasHost['release']} */
  release = (restMs) => void this.#next(`release ${restMs}`);

  // The keys are the names of arguments, which keep their spelling.
  changed = () => JSON.stringify(this.#next('tunables'));
}
