// Tests of the command's logic, without a cluster: `npm test`.
import assert from 'node:assert/strict';
import test from 'node:test';
import { run } from './plugin.js';
import { done } from './quorate/index.js';
import { FACTS, Scripted, exited } from './quorate/testing.js';

test('it flushes, restarts and waits', () => {
  const host = new Scripted(['nodetool flush', exited()], ['service stop'], ['service start'], ['wait healthy', FACTS]);
  assert.deepEqual(run(host.node()), done('restarted'));
  host.assertFinished();
});

test('a failed step stops nothing', () => {
  const host = new Scripted(['nodetool flush', exited(1, 'Connection refused\n')]);
  assert.throws(() => run(host.node()), /^Failure: nodetool flush: exit status 1: Connection refused$/);
});
