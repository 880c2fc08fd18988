// Tests of the library.
import assert from 'node:assert/strict';
import test from 'node:test';
import { commandPlugin } from './component.js';
import * as library from './index.js';
import { Failure, Finished, Output, done, fromContract, lastLine, skipped, toContract } from './index.js';
import { FACTS, Scripted, exited } from './testing.js';

test('a limit of 0 is sent and a time is rounded up', () => {
  const calls = ['nodetool c', 'shell c', 'script [] c'].map((call) => [call, exited()]);
  const host = new Scripted(...calls, ['sleep 334'], ['wait healthy', FACTS], ['wait healthy', FACTS]);
  const node = host.node();
  node.nodetool('c').with({ timeoutMs: 0 }).check();
  node.shell('c').with({ timeoutMS: 60_001 / 2 }).check();
  node.script('text', 'c').with({ timeoutMs: undefined }).check();
  node.sleep(333.3);
  node.waitHealthy(0);
  node.waitHealthy();
  assert.deepEqual([host.options, host.limits], [[{ timeoutMs: 0 }, { timeoutMs: 30_001 }, {}], [0, undefined]]);
  host.assertFinished();
  for (const time of [NaN, Infinity, -1, -0.5, 2 ** 53, '5']) {
    const wrong = { name: 'RangeError', message: /^a time must be from 0 to / };
    assert.throws(() => node.sleep(time), wrong);
    assert.throws(() => node.waitHealthy(time), wrong);
    assert.throws(() => node.nodetool('c').with({ timeoutMs: time }).check(), wrong);
  }
});

test('a word that would be changed on the way is refused', () => {
  const node = new Scripted().node();
  const half = '🎉'.slice(0, 1);
  for (const call of [
    node.shell('a', half),
    node.shell('a', undefined),
    node.shell('a').with({ env: { A: half } }),
    node.shell('a').with({ stdin: half }),
    node.nodetool(half),
    node.script(half),
    node.script('text').with({ interpreter: half }),
  ]) {
    assert.throws(() => call.finish(), { code: 'invalid', message: /^.*: .* is not a valid UTF-8 string$/ });
  }
  assert.throws(() => node.nodetool('a').with({ stdin: 'x' }).finish(), /nodetool does not accept standard input$/);
  assert.throws(() => node.shell('kill', 5).finish(), { code: 'invalid', message: 'kill 5: 5 is a number: use String(5)' });
});

test('time is a recent one and passes while a node sleeps', () => {
  const node = new Scripted(['sleep 5']).node();
  const before = node.now();
  node.sleep(5);
  assert.deepEqual([before, node.now()], [1_767_225_600_000, 1_767_225_600_005]);
});

test('what only tells something never ends a run', () => {
  const host = new Scripted();
  const node = host.node();
  for (const [is, of] of [[0.5, 1], [1, 2.5], [2 ** 53 - 1, 2 ** 53 - 1]]) node.progress('at', is, of);
  for (const [is, of] of [[NaN, 1], [1, Infinity], [-1, 2], ['1', '2'], [1e300, 1]]) node.progress('?', is, of);
  for (const level of ['warning', 'ERROR', 'critical', null]) node.log('x\ud83c', level);
  node.log(5);
  const parts = ['> at 500/1000', '> at 1000/2500', '> at 9007199254740991/9007199254740991'];
  const lines = ['warn: x\ufffd', 'error: x\ufffd', 'info: x\ufffd', 'info: x\ufffd', 'info: 5'];
  assert.deepEqual(host.shown, [...parts, ...Array(5).fill('> ?'), ...lines]);
});

test('options hold only what was said', () => {
  const host = new Scripted(['shell a', exited()], ['script [python3] b', exited()], ['nodetool c', exited()]);
  const node = host.node();
  node.shell('a').check();
  node.script('text', 'b').with({ interpreter: 'python3', env: { aB: '1' }, stdin: 'x' }).check();
  node.nodetool('c').with({ timeoutMs: 5, onLost: 'again' }).check();
  const options = [{}, { interpreter: 'python3', env: { aB: '1' } }, { timeoutMs: 5, onLost: 'again' }];
  assert.deepEqual(host.options, options);
});

test('another end is a failure only for check', () => {
  const host = new Scripted(['shell a b', exited(3, 'x\n')], ['shell a b', exited(3)]);
  assert.equal(host.node().shell('a', 'b').finish().code, 3);
  assert.throws(() => host.node().shell('a', 'b').check(), { code: 'exit', message: 'a b: exit status 3' });
});

test('facts are read and lines are shown', () => {
  const late = new Failure('timed-out', 'too late');
  const host = new Scripted(['refresh n1', FACTS], ['topology', FACTS], ['wait healthy', late]);
  const node = host.node();
  assert.deepEqual([node.refresh(), node.topology()], [FACTS, [FACTS]]);
  assert.throws(() => node.waitHealthy(), { code: 'timed-out', message: 'waiting until healthy: too late' });
  node.log('careful', 'warn');
  node.progress('copying', 3, 10);
  assert.deepEqual(host.shown, ['warn: careful', '> copying 3/10']);
});

test('the last line comes from the tail where there is one', () => {
  const bytes = (text) => new TextEncoder().encode(text);
  const output = new Output(bytes('first\n'), bytes('ne\n\x1b[31mboom\x1b[0m \n\n'), 1000);
  assert.deepEqual([output.lastLine, new Output(bytes('one\ntwo')).lastLine], ['[31mboom[0m', 'two']);
  assert.deepEqual([lastLine(' \n'), lastLine('x'.repeat(300)).length], ['', 200]);
  assert.throws(() => output.text, /^Failure: output is too long .*1000 bytes/);
  const joined = bytes('one\nzw€i');
  const halves = new Output(joined.slice(0, 7), joined.slice(7), 10);
  assert.deepEqual([halves.text, halves.lastLine], ['one\nzw€i', 'zw€i']);
  assert.equal(new Output(bytes('\ufeffa')).text, '\ufeffa');
  assert.equal(String(new Finished({ signal: 9 })), 'signal 9');
});

test("names are the contract's on one side and JavaScript's on the other", () => {
  const here = { timeoutMs: 5, arguments: { 'a-b': 1 }, all: [{ maxOut: 2 }] };
  const there = { 'timeout-ms': 5, arguments: { 'a-b': 1 }, all: [{ 'max-out': 2 }] };
  assert.deepEqual([toContract(here), fromContract(there)], [there, here]);
  const chosen = { replication: { shop: { 'us-east': '3' } }, baseline: [{ 'mean-ms': 1 }] };
  assert.deepEqual(fromContract(chosen), chosen);
  assert.equal(fromContract({ a: null }).a, undefined);
  assert.deepEqual(toContract({ timeoutMS: 1, hostID: 2, URLPath: 3, 'max-out': 4 }), {
    'timeout-ms': 1,
    'host-id': 2,
    'url-path': 3,
    'max-out': 4,
  });
});

/** The one command of this module; each test says what it does. */
let act;
const acts = (...given) => act(...given);
library.command({ name: 'a', impact: 'none', dcParallel: true, summary: 'x\ud83c' }, acts, acts);

/** What the component gives, or the contract's error. */
function ran(run, interfaces = {}) {
  act = run;
  const plugin = commandPlugin({ log: {}, ...interfaces });
  const facts = { key: 'n1', 'host-id': null, state: 'UN', new: 1 };
  try {
    return JSON.parse(plugin.run(JSON.stringify(facts), '{"arguments":{"constructor":"x"},"new":1}'));
  } catch (error) {
    return error.payload;
  }
}

test('a summary is text whatever it was', () => {
  for (const [outcome, summary] of [
    [done(5), '5'],
    [done(undefined), ''],
    [done('half of 🎉'.slice(0, 9)), 'half of \ufffd'],
    [{ status: 'done', summary: null }, ''],
  ]) {
    assert.deepEqual(ran(() => outcome), { status: 'done', summary });
  }
  assert.deepEqual(ran(() => skipped()), { status: 'skipped', summary: '' });
  assert.deepEqual(JSON.parse(commandPlugin({ log: {} }).describe()), {
    name: 'a',
    impact: 'none',
    'dc-parallel': true,
    summary: 'x\ufffd',
  });
});

test('what the host told of a failure is passed on', () => {
  const told = (extra) => {
    const refresh = () => {
      throw { payload: { code: 'a-newer-word', message: 'too late', extra } };
    };
    return ran((node) => node.refresh(), { cluster: { refresh } });
  };
  const extra = '{"timeout-ms":5,"stdout":"half\\n","more":[1]}';
  const message = 'refresh: too late; last output: half';
  assert.deepEqual(told(extra), { code: 'a-newer-word', message, extra });
  for (const odd of ['', 'half of a {', '[]', '{"stderr":null}']) {
    const { code, message } = told(odd);
    assert.deepEqual([code, message], ['a-newer-word', 'refresh: too late']);
  }
});

test('a missing import names the line to add', () => {
  const { code, message } = ran((node) => node.files.stat('/a'));
  assert.equal(code, 'contract');
  assert.equal(message, 'cannot use files: add `import quorate:plugin/files@0.1.0;` to wit/world.wit');
});

test('another exception tells what it was', () => {
  for (const [run, message] of [
    [(node) => node.sleep(-1), /^RangeError: a time must be from 0 to /],
    [() => { throw 'x\ud83c'; }, /^x\ufffd /],
    [() => undefined, /^TypeError: the command returned undefined/],
  ]) {
    const error = ran(run);
    assert.equal(error.code, 'exception');
    assert.match(error.message, message);
  }
});

test('a run that never ran an action fails', () => {
  const forget = (node) => node.nodetool('clearsnapshot').with({ timeoutMs: 5 });
  const message = 'nodetool clearsnapshot was never run: add .check()';
  const { code, ...rest } = ran((node) => (forget(node), done('cleared')));
  assert.deepEqual([code, rest.message], ['exception', message]);
  const other = ran((node) => {
    forget(node);
    throw new Failure('usage', 'another reason');
  });
  assert.equal(other.message, 'another reason');
  const host = new Scripted(['nodetool clearsnapshot', exited(1)]);
  forget(host.node()).finish();
  host.assertFinished();
  forget(host.node());
  assert.throws(() => host.assertFinished(), { message });
});

test('what cannot be in a manifest is refused with what can', () => {
  const argument = (name, kind) => ({ name: 'a', impact: 'none', arguments: [{ name, kind, help: 'h' }] });
  for (const [manifest, message] of [
    [{ name: 'a', impact: 'laod' }, /^impact must be one of none, load, down, got 'laod'$/],
    [{ name: 'a-', impact: 'none' }, /^invalid plugin name 'a-': use letters/],
    [argument('_a', 'text'), /^invalid argument name '_a'/],
    [argument('a', 'int'), /^the kind of the argument a must be one of text, integer, .*, got 'int'$/],
    [argument('2_A', 'text'), /^a plugin can define only one command or strategy/],
  ]) {
    assert.throws(() => library.command(manifest, () => done('')), { name: 'TypeError', message });
  }
});

test('an argument that the manifest does not have is a failure', () => {
  assert.throws(() => new library.Args({ day: 3 }).integer('day'), {
    code: 'usage',
    message: 'argument day is not in the manifest (declared: none)',
  });
});

test('a plan gives stages or nothing, and any condition is waited for', () => {
  const planned = () => JSON.parse(commandPlugin({ log: {} }).plan('{"cluster":"c","arguments":{}}'));
  act = (_, { cluster, targets }) => [{ name: cluster, select: { doneOf: 'a', keys: targets } }];
  assert.deepEqual(planned(), { stages: [{ name: 'c', select: { 'done-of': 'a', keys: [] } }] });
  act = () => {};
  assert.deepEqual(planned(), {});
  assert.equal(new Scripted(['wait mode', FACTS]).node().wait({ condition: 'mode', is: 'NORMAL' }).key, FACTS.key);
});

test('a plan may return the document, and a wrong result names its function', () => {
  const plugin = commandPlugin({ log: {} }, { plan: 'plugin.js:2', run: 'plugin.js:3' });
  const planned = () => plugin.plan('{"arguments":{}}');
  act = () => ({ stages: [{ name: 'a', needsStableRing: true }] });
  assert.equal(planned(), '{"stages":[{"name":"a","needs-stable-ring":true}]}');
  for (const result of ['a', ['a'], { name: 'a' }, { stages: 1 }, Promise.resolve([])]) {
    act = () => result;
    assert.throws(planned, ({ payload }) => /plan returned .* stages .* \(plugin.js:2\)$/.test(payload.message));
  }
  for (const run of [() => ({ status: 'ok' }), () => { throw 'a'; }]) {
    act = run;
    assert.throws(() => plugin.run('{}', '{}'), ({ payload }) => payload.message.endsWith(' (plugin.js:3)'));
  }
});

test('an exception names the innermost line of the plugin', () => {
  const stack = 'sleep@quorate/index.js:1:2\nrun@plugin.js:9:3\nanswer@quorate/component.js:5:6\n@initializer.js:7:8';
  assert.equal(ran(() => { throw Object.assign(new Error('a'), { stack }); }).message, 'Error: a (plugin.js:9:3)');
});

test('run and plan must be functions in their places', () => {
  const manifest = { name: 'a', impact: 'none' };
  assert.throws(() => library.command(manifest), /run must be a function of \(node, args\)/);
  assert.throws(() => library.command(manifest, acts, [{}]), /plan must be a function of \(args, context\)/);
  assert.throws(() => library.command({ ...manifest, plan: acts }, acts), /use command\(manifest, run, plan\)/);
});
