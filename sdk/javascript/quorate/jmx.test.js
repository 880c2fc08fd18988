// Tests of calls over JMX.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Failure, JMX_UNAVAILABLE, beanProperty } from './index.js';
import { jmxOf } from './jmx.js';
import { Scripted } from './testing.js';

test('each attribute has an exact value or an error', () => {
  const [value, error] = [{ 'eu-west': 2n ** 63n - 1n }, new Failure('no-bean', 'no')];
  const { jmx } = new Scripted(
    ['jmx names d:*', ['d:k=a', 'd:k=b']],
    ['jmx read d:k=a V d:k=b V on n2', [value, error]],
    ['jmx read d:k=b V', [error]],
  ).node();
  assert.deepEqual(jmx.read(jmx.names('d:*').map((bean) => [bean, 'V']), { node: 'n2' }), [{ value }, { error }]);
  assert.throws(() => jmx.readAttribute('d:k=b', 'V'), error);
});

test('an unscripted read is unavailable', () => {
  assert.throws(() => new Scripted(['sleep 1']).node().jmx.readAttribute('d:k=a', 'V'), { code: JMX_UNAVAILABLE });
});

test('finds properties beside quoted commas', () => {
  const name = String.raw`d:name="a\",scope=b\\",key=c`;
  assert.deepEqual([beanProperty(name, 'key'), beanProperty(name, 'scope')], ['c', undefined]);
});

test('an operation returns its result', () => {
  const { jmx } = new Scripted(['jmx invoke bulk-load /k/t on n2'], ['jmx invoke count-repairs', 2]).node();
  assert.equal(jmx.invoke({ operation: 'bulk-load', directory: '/k/t' }, { node: 'n2' }), null);
  assert.equal(jmx.invoke({ operation: 'count-repairs' }), 2);
});

test('set returns both values', () => {
  for (const value of ['a b', true, 5, -(2n ** 63n), 0.5]) {
    const change = { before: 1, after: value };
    assert.deepEqual(new Scripted([`jmx set d:k=a V ${value}`, change]).node().jmx.set('d:k=a', 'V', value), change);
  }
});

test('only safe integers and bigints are sent as integers', () => {
  const jmx = jmxOf({ setAttribute: (bean, attribute, after) => ({ before: { val: after.tag }, after }) });
  const sent = [5, 5n, 2 ** 53, 0.5].map((value) => Object.values(jmx.set('d:k=a', 'V', value)));
  assert.deepEqual(sent, [['integer', 5], ['integer', 5], ['number', 2 ** 53], ['number', 0.5]]);
});

test('set checks its value before the call', () => {
  const set = (value) => () => new Scripted().node().jmx.set('d:k=a', 'V', value);
  assert.throws(set(1), { code: JMX_UNAVAILABLE });
  for (const value of [undefined, null, [1], '\ud83c', 2n ** 63n, NaN, Infinity]) {
    assert.throws(set(value), { code: 'invalid' });
  }
});
