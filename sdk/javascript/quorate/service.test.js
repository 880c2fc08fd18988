import assert from 'node:assert/strict';
import test from 'node:test';
import { Args, ServiceCommand } from './index.js';

test('service is split like a shell line', () => {
  const service = String.raw` 'a\b' "c\"d\\e\f" g\ h '' x={verb}`;
  assert.deepEqual(new ServiceCommand(new Args({ service })).argv('stop'), ['a\\b', 'c"d\\e\\f', 'g h', '', 'x=stop']);
});

test('invalid service is refused', () => {
  for (const service of ['cassandra', '', "'a {verb}", '{verb} \\']) {
    assert.throws(() => new ServiceCommand(new Args({ service })), { code: 'usage' });
  }
});
