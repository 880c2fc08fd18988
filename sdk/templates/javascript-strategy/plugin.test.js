// Tests of the strategy's logic, without a cluster: `npm test`.
import assert from 'node:assert/strict';
import test from 'node:test';
import { propose } from './plugin.js';
import { Args } from './quorate/index.js';

test('the rack with the most waiting nodes is first', () => {
  const node = (rack, id) => ({ id, key: `n${id}`, dataCenter: 'dc1', rack, state: 'UN', phase: 'waiting' });
  const view = { cluster: 'test', nodes: ['r1', 'r2', 'r2'].map(node) };
  const groups = [{ nodes: [1, 2], maxOut: 2 }, { nodes: [0], maxOut: 2 }];
  assert.deepEqual(propose(view, new Args({ 'at-most': 2 })), groups);
});

test('none at a time is refused', () => {
  assert.throws(() => propose({ cluster: 'test', nodes: [] }, new Args({ 'at-most': 0 })), /at least 1/);
});
