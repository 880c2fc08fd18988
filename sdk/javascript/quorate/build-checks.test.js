// Tests of the checks that a build makes.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { manifestMistakes, parameterMistakes, topLevelMistake } from './build-checks.js';

// The first path is that of a project, the second that of quorate's repository.
const paths = ['contract.schema.json', '../../../wit/schema/contract.schema.json'];
const { $defs } = JSON.parse(readFileSync(paths.map((path) => new URL(path, import.meta.url)).find(existsSync)));

test('a mistake in the manifest names its line', () => {
  const required = { name: 'a', version: '1', summary: 's', impact: 'none' };
  const sources = { 'plugin.js': 'dcParalel: 1,\nroles: 2,\ndefault: 3' };
  const check = (members) => manifestMistakes({ ...required, ...members }, 'Manifest', $defs, sources).join('\n');
  const writableAttributes = [{ bean: 'd:*', attribute: 'V' }];
  assert.equal(check({ writableAttributes, strategy: null, help: { group: 'data', position: 1 }, optional: {} }), '');
  for (const [members, message] of [
    [{ dcParalel: true }, /^plugin.js:1: manifest.dcParalel is not a known key/],
    [{ roles: ['bakup'] }, /^plugin.js:2: manifest.roles\[0\] must be one of .*, got "bakup"$/],
    [{ arguments: [{ name: 'a', kind: 'integer', help: 'h', default: 5 }] }, /^plugin.js:3: .* type string, got 5$/],
    [{ version: undefined }, /^plugin.js: manifest lacks the key version$/],
  ]) {
    assert.match(check(members), message);
  }
});

test('a third parameter names its function', () => {
  const plan = (node, args, context) => [node, args, context];
  assert.deepEqual(parameterMistakes({ run: () => {}, plan }, { 'stages.js': `\nconst plan = ${plan};` }), [
    'stages.js:2: plan must take (args, context), but takes 3 parameters',
  ]);
});

test('an exception at the top level names the line of the plugin', () => {
  const message = `Failed to initialize component (wizer):
Exception while evaluating top-level script
quorate/index.js:61:9 TypeError: no
Additionally, some promises were rejected, but the rejection never handled:
Stack:
  command@quorate/index.js:30:12
  @plugin.js:24:8`;
  assert.equal(topLevelMistake(message), 'plugin.js:24:8 TypeError: no');
  assert.equal(topLevelMistake('cannot read wit'), undefined);
});
