// Tests of the command's logic, without a cluster: `npm test`.
import assert from 'node:assert/strict';
import test from 'node:test';
import { run } from './plugin.js';
import { Args, done, skipped } from './quorate/index.js';
import { FACTS, Scripted, exited } from './quorate/testing.js';

test('a node is drained, restarted and waited for', () => {
  const host = new Scripted(
    ['wait service-controllable', FACTS],
    ['nodetool drain', exited()],
    ['shell systemctl stop cassandra', exited()],
    ['wait stopped', FACTS],
    ['shell systemctl start cassandra', exited()],
    ['wait healthy', FACTS],
  );
  const args = new Args({ 'unless-version': '5.0.4', 'wait-timeout': 60_000, service: 'systemctl {verb} cassandra' });
  assert.deepEqual(run(host.node({ version: '5.0.3' }), args), done('restarted, it runs 5.0.4 now'));
  assert.deepEqual(host.limits, [undefined, 120_000, 60_000]);
  host.assertFinished();
});

test('a node of that version is left alone', () => {
  const args = new Args({ 'unless-version': '5.0.4' });
  assert.deepEqual(run(new Scripted().node(), args), skipped('it runs 5.0.4 already'));
});

test("a node that doesn't drain isn't restarted", () => {
  const host = new Scripted(['wait service-controllable', FACTS], ['nodetool drain', exited(1, 'Connection refused\n')]);
  assert.throws(() => run(host.node(), new Args()), /^Failure: nodetool drain: exit status 1: Connection refused$/);
});
