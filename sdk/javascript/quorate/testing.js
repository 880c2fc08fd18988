// For native tests of logic: a host that plays a script to a command.
import { exactJson } from './exact-json.js';
import { Failure, Finished, JMX_UNAVAILABLE, Node, Output, fromContract, toContract } from './index.js';
import { ScriptedInterfaces } from './scripted-interfaces.js';
import { bytes } from './sent.js';

/** A node that is up. */
export const FACTS = {
  key: 'n1',
  address: '192.0.2.1',
  dataCenter: 'dc1',
  rack: 'r1',
  state: 'UN',
  version: '5.0.4',
};

/** Returns the node `nNUMBER`, with an address of its own; facts replace those of `FACTS`. */
export function member(number, facts = {}) {
  return { ...FACTS, key: `n${number}`, address: `192.0.2.${number}`, ...facts };
}

/** The nodes of the `ScriptedCluster` that a host belongs to. */
const members = new WeakMap();

/** An action that ended with this status and wrote this. */
export function exited(code = 0, stderr = '', stdout = '') {
  const output = (text) => new Output(new TextEncoder().encode(text));
  return new Finished({ code, stdout: output(stdout), stderr: output(stderr) });
}

/**
 * Answers calls in the order of its script and fails the test on any other. A call is text, and its
 * answer `exited(…)`, facts or a `Failure`:
 * `nodetool drain`, `shell service cassandra stop`, `script [INTERPRETER] ARGS`, `wait healthy`,
 * `refresh KEY`, `topology`, `sleep 500`. testing.d.ts lists all calls.
 */
export class Scripted extends ScriptedInterfaces {
  #script;
  /** Progress as `> PHRASE` and log lines as `LEVEL: TEXT`, in order. */
  shown = [];
  /** What belonged to each action, in order. */
  options = [];
  /** The time limits of waits, in order. */
  limits = [];
  /** What `now` gives: the begin of 2026, and later by each sleep. */
  nowMs = 1_767_225_600_000;
  #nodes = [];

  constructor(...script) {
    super((call) => this.#next(call));
    // Released tests have the earlier name of this call.
    this.#script = script.map(([call, reply]) => [call.replace(/^settings edit\b/, 'settings-change edit'), reply]);
  }

  /** The node `n1` on this host; facts replace those of `FACTS`. */
  node(facts = {}) {
    return this.nodeIn('main', facts);
  }

  /** Like `node`, in the stage with this name. */
  nodeIn(stage, facts = {}) {
    const context = { job: 'job', stage, attempt: 1, cluster: 'test' };
    this.#nodes.push(new Node(this, { ...FACTS, ...facts }, context));
    return this.#nodes.at(-1);
  }

  /** Fails the test where expected calls didn't come, or an action was made and never run. */
  assertFinished() {
    this.#nodes.forEach(Node.checkCalls);
    const left = this.#script.map(([call]) => call);
    if (left.length) throw new Error(`expected calls were not made: ${left.join(', ')}`);
  }

  #next(call) {
    const [expected, reply] = this.#script.shift() ?? [];
    if (expected === undefined) throw new Error(`expected no more calls, got \`${call}\``);
    if (call !== expected) throw new Error(`expected the call \`${expected}\`, got \`${call}\``);
    if (reply instanceof Failure) throw reply;
    return reply;
  }

  #act(call, options) {
    this.options.push(fromContract(JSON.parse(options)));
    return this.#next(call);
  }

  #jmx(call, options) {
    if (!this.#script[0]?.[0].startsWith('jmx ')) throw new Failure(JMX_UNAVAILABLE, `\`${call}\` is not scripted`);
    const { node } = JSON.parse(options);
    return this.#next(node ? `${call} on ${node}` : call);
  }

  readAttributes(attributes, options) {
    const call = ['jmx read', ...attributes.map(({ bean, attribute }) => `${bean} ${attribute}`)].join(' ');
    const values = this.#jmx(call, options);
    if (values?.length !== attributes.length) throw new Error(`\`${call}\` needs a value for each attribute`);
    return values.map((value) => (value instanceof Failure ? value : exactJson(value)));
  }

  invokeJmx(document, options) {
    const { operation, keyspace, table, directory } = JSON.parse(document);
    const call = ['jmx invoke', operation, keyspace, table, directory].filter(Boolean).join(' ');
    return exactJson(this.#jmx(call, options) ?? null);
  }

  setAttribute(bean, attribute, { val }) {
    const { before, after } = this.#jmx(`jmx set ${bean} ${attribute} ${val}`, '{}');
    return { before: { val: before }, after: { val: after } };
  }

  beanNames(pattern, options) {
    return this.#jmx(`jmx names ${pattern}`, options);
  }

  line(level, text) {
    this.shown.push(`${level}: ${text}`);
  }

  progress(text, done, total) {
    this.shown.push(total ? `> ${text} ${done}/${total}` : `> ${text}`);
  }

  sleep(durationMs) {
    this.#next(`sleep ${durationMs}`);
    this.nowMs += durationMs;
  }

  now() {
    return this.nowMs;
  }

  random() {
    return 0.4;
  }

  topology() {
    const isScripted = !members.has(this) || this.#script[0]?.[0] === 'topology';
    const nodes = isScripted ? [this.#next('topology')].flat() : members.get(this);
    return JSON.stringify(toContract({ cluster: 'test', nodes }));
  }

  refresh(key) {
    return JSON.stringify(toContract(this.#next(`refresh ${key}`)));
  }

  wait(condition, timeoutMs) {
    this.limits.push(timeoutMs);
    const node = this.#next(`wait ${JSON.parse(condition).condition}`);
    return JSON.stringify(toContract({ waitedMs: 42_000, node }));
  }

  nodetool(args, options) {
    return this.#act(['nodetool', ...args].join(' '), options);
  }

  shell(argv, stdin, options) {
    return this.#act(['shell', ...argv].join(' '), options);
  }

  script(text, args, stdin, options) {
    const { interpreter = '' } = JSON.parse(options);
    return this.#act(['script', `[${interpreter}]`, ...args].join(' '), options);
  }

  queryPeer(key, text, args, options) {
    const { interpreter = '' } = JSON.parse(options);
    return this.#act(['peer-script', key, `[${interpreter}]`, ...args].join(' '), options);
  }

  readPeer(key, path) {
    return bytes(this.#next(`peer-read ${key} ${path}`));
  }
}

/** The targets of a job, each with the script of its own runs. See testing.d.ts. */
export class ScriptedCluster {
  #nodes;
  #stages = new Map();

  constructor(...nodes) {
    this.#nodes = nodes;
    const all = nodes.map(([facts]) => facts);
    const jobResults = { targets: all.map(({ key }) => key), stages: this.#stages };
    for (const [, host] of nodes) {
      members.set(host, all);
      host.jobResults = jobResults;
    }
  }

  node(key) {
    return this.nodeIn('main', key);
  }

  nodeIn(stage, key) {
    const targetIndex = this.#nodes.findIndex(([facts]) => facts.key === key);
    if (targetIndex < 0) throw new Error(`the cluster has no node \`${key}\``);
    const [facts, host] = this.#nodes[targetIndex];
    const node = host.nodeIn(stage, facts);
    Object.assign(node.context, { targetIndex, targetCount: this.#nodes.length });
    return node;
  }

  onlyNodeIn(stage, key) {
    const node = this.nodeIn(stage, key);
    this.#nodes[node.context.targetIndex][1].beginRun(1);
    const targets = node.results.targets();
    Object.assign(node.context, { targetIndex: 0, targetCount: 1, leftOut: targets.length - 1, targets });
    return node;
  }

  runStage(stage, run) {
    const values = [];
    const outcomes = this.#nodes.map(([{ key }, host]) => {
      host.beginRun(this.#nodes.length);
      try {
        const outcome = run(this.nodeIn(stage, key));
        values.push({ node: key, status: outcome.status, value: host.value });
        return outcome;
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        values.push({ node: key, status: 'failed' });
        return error;
      }
    });
    this.#stages.set(stage, values);
    return outcomes;
  }

  assertFinished() {
    for (const [facts, host] of this.#nodes) {
      try {
        host.assertFinished();
      } catch (cause) {
        throw new Error(`${facts.key}: ${cause.message}`, { cause });
      }
    }
  }
}
