// Tests of how arguments are read, where no manifest says which there are.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Args } from './index.js';

test('values are read by type and absent ones are undefined', () => {
  const args = new Args({ 'a-text': 'x', all: ['a', 'b'], flag: true, number: -3, time: 1500, none: null });
  assert.deepEqual([args.text('a-text'), args.texts('all'), args.flag('flag')], ['x', ['a', 'b'], true]);
  assert.deepEqual([args.integer('number'), args.durationMs('time')], [-3, 1500]);
  assert.deepEqual([args.text('none'), args.texts('none'), args.flag('none')], [undefined, [], false]);
});

test('a value of another type names the argument', () => {
  const args = new Args({ time: '90s', flag: 1, number: 1.5, all: ['a', 1] });
  const reads = { time: 'durationMs', flag: 'flag', number: 'integer', all: 'texts' };
  for (const [name, read] of Object.entries(reads)) {
    assert.throws(() => args[read](name), { code: 'usage', message: new RegExp(`^argument ${name} is not a`) });
  }
});

test('repeated arguments are lists of their kind, and numbers are exact', () => {
  const args = new Args({ ints: [1, -(2 ** 53) + 1], times: [0, 1500], texts: ['a'], large: 2 ** 53, all: [2 ** 60] });
  assert.deepEqual([args.integers('ints'), args.integers('none')], [[1, -9007199254740991], []]);
  assert.deepEqual(args.durationsMs('times'), [0, 1500]);
  assert.throws(() => args.integers('texts'), { message: "argument texts is not a list of integers" });
  assert.throws(() => args.durationsMs('ints'), { message: "argument ints is not a list of durations" });
  assert.throws(() => args.integer('large'), { code: 'usage', message: /^argument large is larger than/ });
  assert.throws(() => args.integers('all'), { code: 'usage', message: /^argument all is larger than/ });
});

test('an argument may have any name', () => {
  const names = ['constructor', '__proto__', 'toString', 'env', 'arguments', 'text'];
  const given = JSON.parse(`{${names.map((name) => `"${name}":"${name}"`)}}`);
  assert.deepEqual(names.map((name) => new Args(given).text(name)), names);
  assert.deepEqual(names.map((name) => new Args().text(name)), names.map(() => undefined));
});
