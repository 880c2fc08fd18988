// Tests of notes on a job's result.
import assert from 'node:assert/strict';
import test from 'node:test';
import { coveredShare } from './index.js';
import { Scripted } from './testing.js';

test('a share is rounded up', () => {
  const node = new Scripted().node();
  node.note(coveredShare('the ring', 1 / 3));
  assert.deepEqual(node.notes, [{ kind: 'share', of: 'the ring', billionths: 333333334 }]);
});
