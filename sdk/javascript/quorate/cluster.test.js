// Tests of the test host with several nodes.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Failure } from './index.js';
import { Scripted, ScriptedCluster, exited, member } from './testing.js';

test('nodes share the topology and answer separately', () => {
  const grown = [member(1), member(2), member(3)];
  const cluster = new ScriptedCluster(
    [member(1), new Scripted(['nodetool flush', exited()], ['topology', grown])],
    [member(2, { dataCenter: 'dc2' }), new Scripted(['nodetool flush', exited(1)])],
  );
  const [first, second] = [cluster.node('n1'), cluster.node('n2')];
  assert.deepEqual([second.context.targetIndex, second.context.targetCount], [1, 2]);
  assert.deepEqual(first.topology(), [first.facts, second.facts]);
  assert.throws(() => second.nodetool('flush').check(), Failure);
  assert.throws(() => cluster.assertFinished(), /n1: expected calls/);
  first.nodetool('flush').check();
  assert.deepEqual(first.topology(), grown);
  cluster.assertFinished();
});
