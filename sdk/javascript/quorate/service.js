// The argument `--service`: the command line that stops and starts Cassandra.
import { Failure } from './sent.js';

const DEFAULT = 'service cassandra {verb}';
const VERB = '{verb}';
const STOP_MS = 120_000;
const WORD = /(?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/gs;
const QUOTED = /\\(.)|'([^']*)'|"((?:[^"\\]|\\.)*)"/gs;

/**
 * Splits a command line into words as a shell does, without expanding anything.
 * @param {string} line
 */
function split(line) {
  if (line.replace(WORD, '').trim()) throw new Failure('usage', `--service '${line}' has an open quote or backslash`);
  return (line.match(WORD) ?? []).map((word) =>
    word.replace(QUOTED, (_, escaped, single, double) => escaped ?? single ?? double.replace(/\\(["\\])/g, '$1')));
}

export class ServiceCommand {
  /** @type {string[]} */
  #words;

  /** @param {import('./index.js').Args} args */
  constructor(args) {
    const line = args.text('service') ?? DEFAULT;
    this.#words = split(line);
    if (!this.#words.some((word) => word.includes(VERB))) {
      throw new Failure('usage', `--service '${line}' must contain ${VERB}, which is replaced by stop or start`);
    }
  }

  static argument() {
    const help = 'Command to control Cassandra; {verb} becomes stop or start';
    return { name: 'service', kind: 'text', help, default: DEFAULT, program: true, roles: ['service'] };
  }

  /** @param {string} verb */
  argv(verb) {
    return this.#words.map((word) => word.replaceAll(VERB, verb));
  }

  /** @param {import('./index.js').Node} node */
  check(node) {
    node.wait({ condition: 'service-controllable' });
  }

  /** @param {import('./index.js').Node} node */
  stop(node) {
    node.shell(...this.argv('stop')).with({ onLost: 'again' }).check();
    try {
      node.wait({ condition: 'stopped' }, STOP_MS);
    } catch (error) {
      if (!(error instanceof Failure && 'code' in error && error.code === 'timed-out')) throw error;
      node.log('cannot confirm that Cassandra has stopped', 'warn');
    }
  }

  /** @param {import('./index.js').Node} node */
  start(node) {
    node.shell(...this.argv('start')).with({ onLost: 'again' }).check();
  }
}
