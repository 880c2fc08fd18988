// Tests of files, peers, replica locks, tunables and uploads.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Args, Failure, lastLine } from './index.js';
import { Scripted, exited } from './testing.js';

const FILE = { path: '/a', sha256: '1f', size: 3, mode: '640', modifiedMs: 1500, replaceable: false };

test('stat returns undefined for a missing file', () => {
  const { files } = new Scripted(['stat /a', FILE], ['stat /b']).node();
  assert.deepEqual([files.stat('/a'), files.stat('/b')], [FILE, undefined]);
});

test('text keeps a BOM and rejects invalid UTF-8', () => {
  const script = ['\ufeffä', Uint8Array.of(255)].map((bytes) => ['read /a', { bytes, facts: FILE }]);
  const { files } = new Scripted(...script).node();
  assert.equal(files.read('/a', 9).text, '\ufeffä');
  const binary = files.read('/a', 9);
  assert.deepEqual([binary.bytes, binary.facts], [Uint8Array.of(255), FILE]);
  assert.throws(() => binary.text, { code: 'invalid', message: '/a is not valid UTF-8' });
});

test('writes send only the given options', () => {
  const host = new Scripted(['write /a', FILE], ['put /a', FILE], ['copy /b /a', FILE], ['remove /a']);
  const { files } = host.node();
  assert.deepEqual(files.writeAtomic('/a', 'ä', { replaces: '0e', backup: undefined }), FILE);
  files.put('2d', '/a', { mode: '644', render: true });
  files.copy('/b', '/a', { dryRun: true });
  files.remove('/a', '1f');
  assert.deepEqual(host.written, [
    { bytes: Uint8Array.of(0xc3, 0xa4), options: { replaces: '0e' } },
    { bytes: new Uint8Array(), options: { mode: '644', render: true } },
    { bytes: new Uint8Array(), options: { dryRun: true } },
  ]);
  host.assertFinished();
});

test('invalid input does not reach the host', () => {
  const { files, replicas } = new Scripted().node();
  assert.throws(() => files.stat('/\ud83c'), /not a valid UTF-8 string/);
  assert.throws(() => files.writeAtomic('/a', '', { mode: 0o644 }), /octal digits/);
  assert.throws(() => files.read('/a'), /^RangeError: maxBytes must be/);
  assert.throws(() => replicas.claim('n1'), /must be arrays/);
});

test('a failure keeps its code', () => {
  const { files } = new Scripted(['write /a', new Failure('changed', '/a has changed')]).node();
  assert.throws(() => files.writeAtomic('/a', ''), { code: 'changed' });
});

test('a range is locked and released', () => {
  const range = { start: '-9223372036854775808', end: '5', replicas: ['n1', 'n2'] };
  const host = new Scripted(
    ['keyspaces', [{ name: 'shop', replicas: 2 }]],
    ['ranges shop', [range]],
    ['claim n1 n2', { down: ['n2'] }],
    ['release 1'],
  );
  const { replicas } = host.node();
  assert.deepEqual(replicas.keyspaces(), [{ name: 'shop', replicas: 2 }]);
  assert.deepEqual(replicas.ranges('shop'), [range]);
  const options = { gates: ['no-repair'], patienceMs: 5 };
  assert.deepEqual(replicas.claim(range.replicas, options), { down: ['n2'], unmet: [] });
  replicas.release(0.5);
  assert.deepEqual(host.claims, [{ nodes: ['n1', 'n2'], ...options }]);
  host.assertFinished();
});

test('tuned overrides only the changed arguments', () => {
  const args = new Args({ 'rest-time': 1, table: 't' });
  const tuned = new Scripted(['tunables', { 'rest-time': 2 }]).node().tuned(args);
  assert.deepEqual([tuned.integer('rest-time'), tuned.text('table'), args.integer('rest-time')], [2, 't', 1]);
});

test('uploads are read by type', () => {
  const jar = { name: 'a.jar', sha256: '1f', size: 7, rest: '/lib' };
  const args = new Args({ one: { ...jar, rest: null }, all: [jar], text: 'x' });
  assert.deepEqual([args.upload('one'), args.uploads('all')], [{ ...jar, rest: undefined }, [jar]]);
  assert.deepEqual([args.upload('absent'), args.uploads('absent')], [undefined, []]);
  assert.throws(() => args.upload('text'), { code: 'usage', message: 'argument text is not an upload' });
});

test('a title replaces the command line in errors', () => {
  const node = new Scripted(['shell a b', exited(1)]).node();
  assert.throws(() => node.shell('a', 'b').titled('cleanup').check(), { message: 'cleanup: exit status 1' });
});

test('a scripted node has a stage', () => {
  assert.equal(new Scripted().nodeIn('repair').context.stage, 'repair');
});

test("the last line skips systemd's pointer", () => {
  const pointer = 'See system logs for details.';
  assert.deepEqual([lastLine(`Access denied\n${pointer}\n`), lastLine(pointer)], ['Access denied', pointer]);
});

test('the last line skips stack frames', () => {
  const trace = 'java.io.IOError: full\n\tat a.B.c(B.java:1)\n\t... 3 more\n';
  assert.deepEqual([lastLine(trace), lastLine('\tat a.B.c()')], ['java.io.IOError: full', 'at a.B.c()']);
});

test('readPeer returns bytes and checks its limit', () => {
  const node = new Scripted(['peer-read n2 /a', 'a']).node();
  assert.deepEqual(node.readPeer('n2', '/a', 9), Uint8Array.of(97));
  assert.throws(() => node.readPeer('n2', '/a', -1), RangeError);
});

test('peerScript sends options, names the peer and rejects stdin', () => {
  const host = new Scripted(['peer-script n2 [] a', new Failure('unreachable', 'no route')]);
  const run = (options) => () => host.node().peerScript('n2', 'df', 'a').with(options).check();
  assert.throws(run({ timeoutMs: 5 }), { code: 'unreachable', message: 'script on n2: no route' });
  assert.throws(run({ stdin: 'x' }), { code: 'invalid' });
  assert.deepEqual(host.options, [{ timeoutMs: 5 }]);
});
