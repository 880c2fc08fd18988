// The component around an author's module. Only what build.mjs makes imports this file.
import { Args, Failure, Finished, Node, Output, fromContract, lastLine, theExported, toContract } from './index.js';
import { told } from './sent.js';

/**
 * The interface `command-plugin`, over the interfaces that the component's world imports. `places` has
 * the file and line of the functions `run` and `plan`.
 */
export function commandPlugin(interfaces, places = {}) {
  const host = hostOf(interfaces);
  return {
    describe,
    plan: (context) =>
      answer(places.plan, () => {
        const given = { nodes: [], targets: [], newHosts: [], ...fromContract(JSON.parse(context)) };
        return toContract(planDocument(theExported().plan(new Args(given.arguments), given)));
      }),
    run: (facts, context) =>
      answer(places.run, () => {
        const { arguments: given, ...run } = fromContract(JSON.parse(context));
        const node = new Node(host, fromContract(JSON.parse(facts)), run);
        const outcome = theExported().run(node, new Args(given));
        if (!['done', 'skipped'].includes(outcome?.status)) {
          throw new TypeError(`the command returned ${shown(outcome)}, not done(…) or skipped(…)`);
        }
        Node.checkCalls(node);
        return { ...outcome, summary: told(outcome.summary), ...(node.notes.length > 0 && { notes: node.notes }) };
      }),
  };
}

/** The interface `strategy-plugin`. */
export function strategyPlugin(_, places = {}) {
  return {
    describe,
    propose: (view) =>
      answer(places.propose, () => {
        const { arguments: given, ...targets } = fromContract(JSON.parse(view));
        const groups = Array.from(theExported().propose(targets, new Args(given)));
        // Whatever can be gone through is a list: a Set as well.
        return toContract({ groups: groups.map((one) => ({ ...one, nodes: Array.from(one.nodes ?? []) })) });
      }),
  };
}

/** Returns the contract's `PlanDocument` for the result of a plan: nothing, its stages, or that document. */
function planDocument(planned) {
  const isDocument = planned?.constructor === Object && ('stages' in planned || !Object.keys(planned).length);
  const document = isDocument ? planned : { stages: planned };
  const stages = document.stages ?? [];
  const isStage = (stage) => Object(stage) === stage && !Array.isArray(stage);
  if (Array.isArray(stages) && stages.every(isStage)) return document;
  throw new TypeError(`plan returned ${shown(planned)}, not a list of stages such as [{ name: 'main' }]`);
}

const shown = (value) => (value instanceof Promise ? 'a promise' : JSON.stringify(value));

const describe = () => json(toContract(theExported().manifest));

/** As JSON that every reader takes: half a character would be written as it is. */
const json = (value) => JSON.stringify(value, (_, one) => (typeof one === 'string' ? told(one) : one));

/**
 * Returns the function's result as JSON, or throws its failure as the contract's error. An exception
 * without a line of the author's is reported at `definition`.
 */
function answer(definition, act) {
  try {
    return json(act());
  } catch (error) {
    const isKnown = error instanceof Failure;
    const message = isKnown ? error.message : `${told(error)} (${place(error) ?? definition ?? 'plugin.js'})`;
    const extra = isKnown && Object.keys(error.extra ?? {}).length ? json(toContract(error.extra)) : '';
    throw { payload: { code: isKnown ? told(error.code) : 'exception', message: told(message), extra } };
  }
}

/** Returns the innermost line of the author's. The frames from `answer` outwards are the component's. */
function place(error) {
  const [inner] = told(error?.stack).split(/^(?: +at answer |answer@).*quorate\/component\.js/m);
  const frames = inner.match(/[^\s@(]+:\d+:\d+(?=\)?$)/gm) ?? [];
  return frames.find((frame) => !/(^|\/)quorate\/[^/]+$/.test(frame))?.replace(/^.*\//, '');
}

/** The host's functions with JavaScript's types. */
function hostOf({
  log, flow, cluster, nodetool, shell, script, files, peerFiles, peerScript, replicas, tunables,
  cql, cqlChange, jmx, jmxChange, jmxWrite, machines, repairs, backups, service, settings, settingsChange,
  settingsSave, results,
}) {
  const granted = (one, name) => {
    if (one) return one;
    throw new Failure('contract', `cannot use ${name}: add \`import quorate:plugin/${name}@0.1.0;\` to wit/world.wit`);
  };
  const limit = (timeoutMs) => (timeoutMs === undefined ? undefined : BigInt(timeoutMs));
  return {
    line: log.line,
    progress: (text, done, total) => log.progress(text, BigInt(done), BigInt(total)),
    sleep: (durationMs) => flow.sleep(BigInt(durationMs)),
    now: () => Number(flow.now()),
    random: () => Number(flow.random() >> 11n) / 2 ** 53,
    topology: () => asked(() => cluster.topology()),
    refresh: (key) => asked(() => cluster.refresh(key)),
    wait: (condition, timeoutMs) => asked(() => cluster.wait(condition, limit(timeoutMs))),
    nodetool: (args, options) => finished(() => granted(nodetool, 'nodetool').run(args, options)),
    shell: (argv, stdin, options) => finished(() => granted(shell, 'shell').run(argv, stdin, options)),
    script: (text, args, stdin, options) =>
      finished(() => granted(script, 'script').run(text, args, stdin, options)),
    stat: (path) => asked(() => granted(files, 'files').stat(path)),
    read: (path, maxBytes) => asked(() => granted(files, 'files').read(path, BigInt(maxBytes))),
    writeAtomic: (path, bytes, options) => asked(() => granted(files, 'files').writeAtomic(path, bytes, options)),
    put: (sha256, path, options) => asked(() => granted(files, 'files').put(sha256, path, options)),
    copy: (source, path, options) => asked(() => granted(files, 'files').copy(source, path, options)),
    remove: (path, sha256) => asked(() => granted(files, 'files').remove(path, sha256)),
    readPeer: (key, path, maxBytes) => asked(() => granted(peerFiles, 'peer-files').read(key, path, BigInt(maxBytes))),
    queryPeer: (key, text, args, options) =>
      finished(() => granted(peerScript, 'peer-script').query(key, text, args, options)),
    queryCql: (statement, options) => asked(() => granted(cql, 'cql').query(statement, options)),
    executeCql: (statement, options) => asked(() => granted(cqlChange, 'cql-change').execute(statement, options)),
    readAttributes: (attributes, options) =>
      asked(() => granted(jmx, 'jmx').read(attributes, options)).map(attributeValue),
    beanNames: (pattern, options) => asked(() => granted(jmx, 'jmx').names(pattern, options)),
    invokeJmx: (operation, options) => asked(() => granted(jmxChange, 'jmx-change').invoke(operation, options)),
    setAttribute: (bean, attribute, value) =>
      asked(() => callWithUnsignedBigInts(granted(jmxWrite, 'jmx-write').set, bean, attribute, value)),
    createMachine: () => asked(() => granted(machines, 'machines').create()),
    findMachine: (key) => asked(() => granted(machines, 'machines').find(key)),
    stopMachine: (key) => asked(() => granted(machines, 'machines').stop(key)),
    deleteMachine: (key) => asked(() => granted(machines, 'machines').delete(key)),
    keyspaces: () => asked(() => granted(replicas, 'replicas').keyspaces()),
    ranges: (keyspace) => asked(() => granted(replicas, 'replicas').ranges(keyspace)),
    claim: (claim) => asked(() => granted(replicas, 'replicas').claim(claim)),
    release: (restMs) => asked(() => granted(replicas, 'replicas').release(BigInt(restMs))),
    addRepaired: (repaired) => asked(() => granted(repairs, 'repairs').add(repaired)),
    remaining: (query) => asked(() => granted(repairs, 'repairs').remaining(query)),
    ring: (refresh) => asked(() => granted(repairs, 'repairs').ring(refresh)),
    backupContext: () => asked(() => granted(backups, 'backups').context()),
    groupRings: (rings) => asked(() => granted(backups, 'backups').groupRings(rings)),
    jobState: (job) => asked(() => granted(backups, 'backups').jobState(job)),
    reportBackups: (report) => asked(() => granted(backups, 'backups').report(report)),
    changed: () => asked(() => granted(tunables, 'tunables').changed()),
    checkMayStart: () => block(() => granted(service, 'service').checkMayStart()),
    stopCassandra: (drain) => block(() => granted(service, 'service').stop({ drain })),
    startCassandra: () => block(() => granted(service, 'service').start()),
    cassandraPaths: () => block(() => granted(settings, 'settings').paths()),
    readSettings: (keys) => block(() => granted(settings, 'settings').read(keys)).map(settingValue),
    editSettings: (edits) => block(() => granted(settingsChange, 'settings-change').edit(edits)),
    saveSettings: (running) => block(() => granted(settingsSave, 'settings-save').save(running)),
    jobTargets: () => granted(results, 'results').targets(),
    setValue: (text) => asked(() => granted(results, 'results').setValue(text)),
    stageValues: (stage) => asked(() => granted(results, 'results').values(stage)),
    valueOfNode: (stage, key) => asked(() => granted(results, 'results').valueOf(stage, key)),
    printText: (text) => asked(() => granted(results, 'results').print(text)),
    printTable: (columns, rows) => asked(() => granted(results, 'results').printTable(columns, rows)),
    addFinding: (text) => asked(() => granted(results, 'results').addFinding(text)),
  };
}

/**
 * Calls a binding that may pass a negative number. componentize-js 0.23 traps on a 64-bit argument that
 * is a negative `bigint` (ComponentizeJS issue 343). A binding converts each one with the `BigInt` of its
 * own realm, which during this call returns the same bits unsigned.
 */
function callWithUnsignedBigInts(binding, ...args) {
  const realm = binding.constructor('return globalThis')();
  const original = realm.BigInt;
  realm.BigInt = new Proxy(original, { apply: (_, __, [value]) => original.asUintN(64, original(value)) });
  try {
    return binding(...args);
  } finally {
    realm.BigInt = original;
  }
}

const attributeValue = ({ tag, val }) => (tag === 'ok' ? val : new Failure(val.code, val.message));

const settingValue = ({ tag, val }) => (val === undefined ? { kind: tag } : { kind: tag, [tag]: val });

/** Calls a building block, whose error messages already have the last output. */
function block(call) {
  try {
    return call();
  } catch (error) {
    if (!error?.payload) throw error;
    throw new Failure(error.payload.code, error.payload.message, extraOf(error.payload));
  }
}

function asked(call) {
  try {
    return call();
  } catch (error) {
    if (!error?.payload) throw error;
    const { code, message } = error.payload;
    const extra = extraOf(error.payload);
    const line = lastLine(told(extra.stderr)) || lastLine(told(extra.stdout));
    throw new Failure(code, line ? `${message}; last output: ${line}` : message, extra);
  }
}

/** What can't be read of it isn't worth losing the rest for. */
function extraOf({ extra }) {
  try {
    return Object(fromContract(JSON.parse(extra || '{}')));
  } catch {
    return {};
  }
}

function finished(call) {
  const { exit, stdout, stderr } = asked(call);
  const output = ({ head, tail, totalBytes }) => new Output(head, tail, Number(totalBytes));
  return new Finished({ [exit.tag]: exit.val, stdout: output(stdout), stderr: output(stderr) });
}
