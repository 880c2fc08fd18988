// Writes commands and strategies for quorate in JavaScript. What everything is for stands in
// index.d.ts, which editors show.
import { backupsOf } from './backups.js';
import { settingsOf } from './blocks.js';
import { cqlOf } from './cql.js';
import { filesOf } from './files.js';
import { jmxOf } from './jmx.js';
import { machinesOf } from './machines.js';
import { repairsOf } from './repairs.js';
import { replicasOf } from './replicas.js';
import { resultsOf } from './results.js';
import {
  Failure, bytes, fromContract, knownLevel, limitMs, part, sizeLimit, toContract, told, wholeMs, words,
} from './sent.js';

export { Failure, fromContract, toContract };
export { DEFAULT_PASSWORD, RANDOM_PASSWORD, quoteName, quoteString } from './cql.js';
export { JMX_UNAVAILABLE, beanProperty } from './jmx.js';
export { ServiceCommand } from './service.js';
export { VERSION } from './version.js';

export const STAYS_OUT = 'stays-out';
export const NOT_IN_RING = '--';
export const NODETOOL_CALL = '{quorate:nodetool}';

/** @type {import('./index.js').Exported | undefined} */
let exported;

export function command(manifest, run, plan = () => {}) {
  checkWord('impact', manifest.impact, ['none', 'load', 'down']);
  if (manifest.clusterChange !== undefined) checkWord('clusterChange', manifest.clusterChange, ['create', 'delete']);
  checkFunction('run', run, 'node, args');
  checkFunction('plan', plan, 'args, context');
  if (typeof manifest.plan === 'function' && manifest.plan !== plan) {
    throw new TypeError('plan is not a key of the manifest: use command(manifest, run, plan)');
  }
  exportOne({ manifest, run, plan });
}

export function strategy(manifest, propose) {
  checkFunction('propose', propose, 'view, args');
  exportOne({ manifest, propose });
}

function exportOne(one) {
  checkName('plugin', one.manifest.name);
  for (const { name, kind } of one.manifest.arguments ?? []) {
    checkName('argument', name);
    checkWord(`the kind of the argument ${name}`, kind, ['text', 'integer', 'flag', 'duration', 'file', 'upload']);
  }
  if (exported) throw new TypeError('a plugin can define only one command or strategy');
  if ([one.run, one.plan, one.propose].some((act) => act?.constructor.name === 'AsyncFunction')) {
    throw new TypeError('async functions are not supported: remove async and await, because all calls block');
  }
  exported = one;
}

function checkFunction(role, given, parameters) {
  if (typeof given === 'function') return;
  throw new TypeError(`${role} must be a function of (${parameters}), got ${JSON.stringify(given)}`);
}

/** As the host does it. */
function checkName(what, name) {
  if (typeof name === 'string' && /^[a-z0-9]([a-z0-9_-]*[a-z0-9_])?$/i.test(name)) return;
  const rule = 'use letters, digits, - and _; begin with a letter or digit, and do not end with -';
  throw new TypeError(`invalid ${what} name '${told(name)}': ${rule}`);
}

function checkWord(what, word, known) {
  if (known.includes(word)) return;
  throw new TypeError(`${what} must be one of ${known.join(', ')}, got '${told(word)}'`);
}

export function theExported() {
  if (!exported) throw new TypeError('plugin.js calls neither command(…) nor strategy(…)');
  return exported;
}

export const done = (summary) => ({ status: 'done', summary: told(summary) });

export const skipped = (summary) => ({ status: 'skipped', summary: told(summary) });

export const partialResult = (text) => ({ kind: 'partial', text: told(text) });

export const coveredShare = (of, fraction) => ({ kind: 'share', of: told(of), billionths: Math.ceil(fraction * 1e9) });

export const product = (text) => ({ kind: 'product', text: told(text) });

export const nextStep = (text) => ({ kind: 'next-step', text: told(text) });

export class Output {
  constructor(head = new Uint8Array(), tail = new Uint8Array(), totalBytes = head.length) {
    Object.assign(this, { head, tail, totalBytes });
  }

  get isTruncated() {
    return this.totalBytes > this.head.length + this.tail.length;
  }

  get text() {
    if (!this.isTruncated) return decode(this.head, this.tail);
    throw new Failure('truncated', `output is too long to read in full (${this.totalBytes} bytes)`);
  }

  get lastLine() {
    return lastLine(this.isTruncated && this.tail.length ? decode(this.tail) : decode(this.head, this.tail));
  }
}

export function lastLine(text) {
  const lines = text.split('\n').map((one) => one.trim()).filter((one) => one).reverse();
  // The frames of a Java stack trace say less than its exception.
  const [last = lines[0] ?? '', before] = lines.filter((one) => !/^(at .*\)|\.\.\. .* more)$/.test(one));
  const line = before && last.startsWith('See ') && last.endsWith(' for details.') ? before : last;
  return [...line.replace(/[\x00-\x1f\x7f-\x9f]/g, '')].slice(0, 200).join('');
}

/** Bytes are joined first: a character may stand where two parts meet. */
function decode(...parts) {
  const joined = new Uint8Array(parts.reduce((size, one) => size + one.length, 0));
  parts.reduce((at, one) => (joined.set(one, at), at + one.length), 0);
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(joined);
}

export class Finished {
  constructor({ code, signal, stdout = new Output(), stderr = new Output() }) {
    Object.assign(this, { code, signal, stdout, stderr });
  }

  get succeeded() {
    return this.code === 0;
  }

  toString() {
    const end = this.code === undefined ? `signal ${this.signal}` : `exit status ${this.code}`;
    return this.stderr.lastLine ? `${end}: ${this.stderr.lastLine}` : end;
  }
}

export class Call {
  #title;
  #act;
  #options = {};
  #waiting;

  constructor(title, act, waiting) {
    this.#title = title;
    this.#act = act;
    this.#waiting = waiting.set(this, title);
  }

  with(options) {
    Object.assign(this.#options, options);
    return this;
  }

  titled(title) {
    this.#title = title;
    return this;
  }

  finish() {
    this.#waiting.delete(this);
    const { stdin, ...options } = this.#options;
    const given = toContract(options);
    given['timeout-ms'] = limitMs(given['timeout-ms']);
    return because(this.#title, () => {
      const { env = {}, interpreter = '' } = given;
      words([...Object.keys(env), ...Object.values(env), interpreter]);
      words(Object.entries(given['secret-env'] ?? {}).flat());
      return this.#act(JSON.stringify(given), bytes(stdin ?? ''));
    });
  }

  check() {
    const finished = this.finish();
    if (!finished.succeeded) throw new Failure('exit', `${this.#title}: ${finished}`);
    return finished;
  }
}

export class Node {
  #host;
  /** Actions that were made and not run, and what they are called. */
  #waiting = new Map();

  constructor(host, facts, context) {
    this.#host = host;
    this.facts = facts;
    this.context = context;
    this.notes = [];
  }

  /** Fails where an action was never run: a run mustn't tell that it did its work. */
  static checkCalls(node) {
    for (const title of node.#waiting.values()) {
      throw new Failure('exception', `${title} was never run: add .check()`);
    }
  }

  get version() {
    return this.facts.version;
  }

  get newHosts() {
    return this.context.newHosts ?? [];
  }

  get files() {
    return filesOf(this.#host);
  }

  get replicas() {
    return replicasOf(this.#host);
  }

  get repairs() {
    return repairsOf(this.#host);
  }

  get backups() {
    return backupsOf(this.#host);
  }

  get cql() {
    return cqlOf(this.#host);
  }

  get jmx() {
    return jmxOf(this.#host);
  }

  get machines() {
    return machinesOf(this.#host);
  }

  get settings() {
    return settingsOf(this.#host);
  }

  get results() {
    return resultsOf(this.#host);
  }

  checkMayStart() {
    this.#host.checkMayStart();
  }

  stopCassandra({ drain = true } = {}) {
    this.#host.stopCassandra(Boolean(drain));
  }

  startCassandra() {
    this.#host.startCassandra();
  }

  tuned(args) {
    return Args.merged(args, JSON.parse(this.#host.changed()));
  }

  log(text, level = 'info') {
    this.#host.line(knownLevel(level), told(text));
  }

  note(note) {
    this.notes.push(note);
  }

  progress(text, done = 0, total = 0) {
    this.#host.progress(told(text), ...part(done, total));
  }

  sleep(durationMs) {
    this.#host.sleep(wholeMs(durationMs));
  }

  now() {
    return this.#host.now();
  }

  random() {
    return this.#host.random();
  }

  topology() {
    return fromContract(JSON.parse(because('topology', () => this.#host.topology()))).nodes;
  }

  refresh() {
    return fromContract(JSON.parse(because('refresh', () => this.#host.refresh(this.facts.key))));
  }

  waitHealthy(timeoutMs) {
    return this.wait({ condition: 'healthy' }, timeoutMs);
  }

  wait(condition, timeoutMs) {
    const limit = limitMs(timeoutMs);
    const wait = () => this.#host.wait(JSON.stringify(toContract(condition)), limit);
    return fromContract(JSON.parse(because(`waiting until ${condition.condition}`, wait))).node;
  }

  nodetool(...args) {
    const act = (options, stdin) => {
      if (stdin.length) throw new Failure('invalid', 'nodetool does not accept standard input');
      return this.#host.nodetool(words(args), options);
    };
    return new Call(title('nodetool', ...args), act, this.#waiting);
  }

  shell(...argv) {
    const act = (options, stdin) => this.#host.shell(words(argv), stdin, options);
    return new Call(title(...argv), act, this.#waiting);
  }

  script(text, ...args) {
    const act = (options, stdin) => this.#host.script(bytes(text), words(args), stdin, options);
    return new Call('script', act, this.#waiting);
  }

  peerScript(key, text, ...args) {
    const act = (options, stdin) => {
      if (stdin.length) throw new Failure('invalid', 'peer-script does not accept standard input');
      return this.#host.queryPeer(words([key])[0], bytes(text), words(args), options);
    };
    return new Call(title('script on', key), act, this.#waiting);
  }

  readPeer(key, path, maxBytes) {
    words([key, path]);
    return this.#host.readPeer(key, path, sizeLimit(maxBytes));
  }
}

const title = (...words) => words.map(String).join(' ');

export class Args {
  #values;

  constructor(values = {}) {
    this.#values = values;
  }

  static merged(args, changed) {
    return new Args({ ...args.#values, ...changed });
  }

  text(name) {
    return this.#get(name, 'text', (value) => typeof value === 'string');
  }

  texts(name) {
    return this.#all(name, 'a list of strings', (value) => typeof value === 'string');
  }

  flag(name) {
    return this.#get(name, 'a flag', (value) => typeof value === 'boolean') ?? false;
  }

  integer(name) {
    return this.#get(name, 'an integer', Number.isInteger);
  }

  integers(name) {
    return this.#all(name, 'a list of integers', Number.isInteger);
  }

  durationMs(name) {
    return this.#get(name, 'a duration', isDuration);
  }

  durationsMs(name) {
    return this.#all(name, 'a list of durations', isDuration);
  }

  upload(name) {
    return fromContract(this.#get(name, 'an upload', isUpload));
  }

  uploads(name) {
    return fromContract(this.#all(name, 'a list of uploads', isUpload));
  }

  #all(name, what, fits) {
    return this.#get(name, what, (value) => Array.isArray(value) && value.every(fits)) ?? [];
  }

  #get(name, what, fits) {
    checkDeclared(name);
    // An argument may be called `constructor`.
    const value = (Object.hasOwn(this.#values, name) ? this.#values[name] : undefined) ?? undefined;
    if (value !== undefined && !fits(value)) throw new Failure('usage', `argument ${name} is not ${what}`);
    const isInexact = (one) => Number.isInteger(one) && !Number.isSafeInteger(one);
    if (![value].flat().some(isInexact)) return value;
    throw new Failure('usage', `argument ${name} is larger than Number.MAX_SAFE_INTEGER`);
  }
}

/** Tests of logic may have no manifest: then any name will do. */
function checkDeclared(name) {
  const names = (exported?.manifest.arguments ?? []).map((one) => one.name);
  if (!exported || names.includes(name)) return;
  throw new Failure('usage', `argument ${name} is not in the manifest (declared: ${names.join(', ') || 'none'})`);
}

const isUpload = (value) => typeof value?.sha256 === 'string';

const isDuration = (value) => Number.isInteger(value) && value >= 0;

function because(what, act) {
  try {
    return act();
  } catch (error) {
    if (error instanceof Failure) error.message = `${what}: ${error.message}`;
    throw error;
  }
}
