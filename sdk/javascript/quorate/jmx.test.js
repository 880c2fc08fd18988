// Tests of reads over JMX.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Failure, JMX_UNAVAILABLE, beanProperty } from './index.js';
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
