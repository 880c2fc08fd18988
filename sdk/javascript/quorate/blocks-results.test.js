// Tests of the building blocks and of results.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Failure, done, toContract } from './index.js';
import { Scripted, ScriptedCluster, exited, member } from './testing.js';

test('each block is one call', () => {
  const node = new Scripted(
    ['settings paths', { confDir: '/c', yaml: '/c/y' }],
    ['settings edit a=1 b', true],
    ['service check-may-start'],
    ['service stop no-drain'],
    ['service start', exited(1, 'no unit')],
  ).node();
  assert.equal(node.settings.paths().yaml, '/c/y');
  assert.throws(() => node.settings.edit({ a: undefined }), { code: 'invalid' });
  assert.equal(node.settings.edit({ a: '1', b: null }), true);
  node.checkMayStart();
  node.stopCassandra({ drain: false });
  assert.throws(() => node.startCassandra(), /no unit/);
});

test('an edit has the name of its interface, or the released one', () => {
  const { settings } = new Scripted(['settings-change edit a=1', true], ['settings edit a=1', true]).node();
  assert.equal(settings.edit({ a: '1' }), true);
  assert.throws(() => settings.edit({ a: '2' }), /`settings-change edit a=1`, got `settings-change edit a=2`/);
});

test('running settings are saved', () => {
  const { settings } = new Scripted(['settings-save save a_b=64MiB/s b.c=true', true]).node();
  assert.throws(() => settings.save({ a: null }), { code: 'invalid' });
  assert.equal(settings.save({ a_b: '64MiB/s', 'b.c': 'true' }), true);
});

test('a later stage reads all values', () => {
  const first = new Scripted(['settings read a', [{ kind: 'items', items: ['x', 'y'] }]]);
  const second = new Scripted(['settings read a', new Failure('paths', 'no')]);
  const cluster = new ScriptedCluster([member(1), first], [member(2), second]);
  cluster.runStage('read', ({ results, settings }) => {
    results.setValue('early');
    results.setValue({ 'free-bytes': String(settings.read('a')[0]) });
    return done('read');
  });
  const { context, results } = cluster.onlyNodeIn('compare', 'n1');
  assert.deepEqual(context.targets, ['n1', 'n2']);
  assert.deepEqual(results.values('read')[0], { node: 'n1', status: 'done', value: { 'free-bytes': '[x, y]' } });
  assert.deepEqual(results.valueOfNode('read', 'n2'), { node: 'n2', status: 'failed', value: undefined });
  results.printTable(['A', 'B'], [[1, undefined]]);
  assert.deepEqual(first.report, [{ table: { columns: ['A', 'B'], rows: [['1', '']] } }]);
});

test('refused results change nothing', () => {
  const host = new Scripted();
  const { results } = host.node();
  for (const value of [NaN, 1n, [new Set()]]) assert.throws(() => results.setValue(value), /cannot encode/);
  assert.throws(() => results.setValue('ä'.repeat(4096)), /limit is 8192/);
  assert.throws(() => results.print('x'.repeat(4 << 20)), /limit is 4194304/);
  assert.throws(() => results.printTable(['A'], [[]]), /one cell/);
  assert.throws(() => results.printTable(['A', 'B'], ['n1']), /must be an array/);
  assert.throws(() => results.addFinding(' '), /needs a text/);
  assert.deepEqual([host.value, host.report], [undefined, []]);
});

test('the targets share the budget for values', () => {
  for (const [targets, limit] of [[1, 4 << 20], [64, 1 << 20], [10_000, 8 << 10]]) {
    const host = new Scripted();
    host.beginRun(targets);
    host.node().results.setValue('x'.repeat(limit - 2));
    assert.throws(() => host.node().results.setValue('x'.repeat(limit - 1)), { code: 'too-large' });
  }
});

test('the variable of a secret keeps its spelling', () => {
  assert.deepEqual(toContract({ secretEnv: { MY_KEY: 'h' } }), { 'secret-env': { MY_KEY: 'h' } });
});
