// The part of `Scripted` that answers calls to the optional interfaces. testing.d.ts lists
// the calls and their replies.
import { exactJson } from './exact-json.js';
import { ScriptedResults } from './scripted-results.js';
import { Failure, bytes, fromContract, toContract } from './sent.js';

/** @param {unknown} reply */
const json = (reply) => JSON.stringify(toContract(reply) ?? null);

export class ScriptedInterfaces extends ScriptedResults {
  #next;
  /** @type {import('./testing.js').Scripted['written']} */
  written = [];
  /** @type {import('./testing.js').Scripted['claims']} */
  claims = [];
  /** @type {import('./testing.js').Scripted['repaired']} */
  repaired = [];
  /** @type {import('./testing.js').Scripted['backupReports']} */
  backupReports = [];
  /** @type {import('./cql.js').CqlOptions[]} */
  cqlOptions = [];

  /** @param {(call: string) => unknown} next Returns the reply to the script's next call. */
  constructor(next) {
    super(next);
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

  /** @type {import('./repairs.js').RepairsHost['addRepaired']} */
  addRepaired = (request) => {
    const repaired = fromContract(JSON.parse(request));
    this.repaired.push(repaired);
    this.#next(`repairs add ${repaired.keyspace}`);
  };

  /** @type {import('./repairs.js').RepairsHost['remaining']} */
  remaining = (query) => json(this.#next(`repairs remaining ${JSON.parse(query).keyspace}`));

  /** @type {import('./repairs.js').RepairsHost['ring']} */
  ring = (refresh) => json(this.#next(refresh ? 'repairs ring refresh' : 'repairs ring'));

  backupContext = () => json(this.#next('backups context'));

  groupRings = () => json(this.#next('backups group-rings'));

  /** @type {import('./backups.js').BackupsHost['jobState']} */
  jobState = (job) => json(this.#next(`backups job-state ${job}`));

  /** @type {import('./backups.js').BackupsHost['reportBackups']} */
  reportBackups = (report) => {
    this.backupReports.push(JSON.parse(report));
    this.#next('backups report');
  };

  // The keys are the names of arguments, which keep their spelling.
  changed = () => JSON.stringify(this.#next('tunables'));

  /** @type {(call: string, options: string) => string} */
  #statement = (call, options) => {
    this.cqlOptions.push(fromContract(JSON.parse(options)));
    return exactJson(this.#next(call) ?? {});
  };

  /** @type {import('./cql.js').CqlHost['queryCql']} */
  queryCql = (statement, options) => this.#statement(`cql ${statement}`, options);

  /** @type {import('./cql.js').CqlHost['executeCql']} */
  executeCql = (statement, options) => this.#statement(`cql-change ${statement}`, options);

  createMachine = () => json(this.#next('machines create'));

  /** @param {string} key */
  findMachine = (key) => json(this.#next(`machines find ${key}`));

  /** @param {string} key */
  stopMachine = (key) => void this.#next(`machines stop ${key}`);

  /** @param {string} key */
  deleteMachine = (key) => void this.#next(`machines delete ${key}`);

  /** @param {string} call */
  #service(call) {
    const finished = /** @type {import('./index.js').Finished | undefined} */ (this.#next(call));
    if (finished && !finished.succeeded) throw new Failure('exit', `${call}: ${finished}`);
  }

  checkMayStart = () => this.#service('service check-may-start');

  /** @param {boolean} drain */
  stopCassandra = (drain) => this.#service(drain ? 'service stop' : 'service stop no-drain');

  startCassandra = () => this.#service('service start');

  cassandraPaths = () => this.#next('settings paths');

  /** @param {string[]} keys */
  readSettings = (keys) => this.#next(['settings read', ...keys].join(' '));

  /** @type {import('./blocks.js').SettingsHost['editSettings']} */
  editSettings = (edits) => {
    const changes = edits.map(({ key, value }) => (value === undefined ? key : `${key}=${value}`));
    return Boolean(this.#next(['settings-change edit', ...changes].join(' ')));
  };

  /** @type {import('./blocks.js').SettingsHost['saveSettings']} */
  saveSettings = (settings) =>
    Boolean(this.#next(['settings-save save', ...settings.map(({ key, value }) => `${key}=${value}`)].join(' ')));
}
