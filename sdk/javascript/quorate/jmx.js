// MBeans: `node.jmx`. jmx.d.ts describes the functions.
import { parseExact } from './exact-json.js';
import { Failure, limitMs, toContract, words } from './sent.js';

export const JMX_UNAVAILABLE = 'jmx-unavailable';

/** @type {typeof import('./jmx.js').beanProperty} */
export function beanProperty(name, key) {
  const properties = name.slice(name.indexOf(':') + 1).matchAll(/([^,=]+)=("(?:[^"\\]|\\.)*"|[^,]*)/g);
  return [...properties].find((property) => property[1] === key)?.[2];
}

/** @type {typeof import('./jmx.js').jmxOf} */
export function jmxOf(host) {
  /** @type {import('./jmx.js').Jmx['read']} */
  const read = (attributes, options = {}) => {
    if (!attributes.every((pair) => Array.isArray(pair) && pair.length === 2)) {
      throw new TypeError('jmx.read takes a list of pairs: [[bean, attribute]]');
    }
    const asked = attributes.map((pair) => words(pair)).map(([bean, attribute]) => ({ bean, attribute }));
    const results = host.readAttributes(asked, encodeOptions(options));
    return results.map((result) => (typeof result === 'string' ? { value: parseExact(result) } : { error: result }));
  };
  return {
    read,
    readAttribute(bean, attribute) {
      const [result] = read([[bean, attribute]]);
      if (result.error) throw result.error;
      return result.value;
    },
    names: (pattern, options = {}) => host.beanNames(words([pattern])[0], encodeOptions(options)),
    invoke: (operation, options = {}) =>
      parseExact(host.invokeJmx(JSON.stringify(toContract(operation)), encodeOptions(options))),
    set(bean, attribute, value) {
      words([bean, attribute]);
      const { before, after } = host.setAttribute(bean, attribute, toVariant(attribute, value));
      return { before: fromVariant(before), after: fromVariant(after) };
    },
  };
}

/** @type {(attribute: string, value: unknown) => import('./jmx.js').AttributeVariant} */
function toVariant(attribute, value) {
  if (typeof value === 'string') return { tag: 'text', val: words([value])[0] };
  if (typeof value === 'boolean') return { tag: 'boolean', val: value };
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return { tag: 'integer', val: value };
  if (typeof value === 'number' && Number.isFinite(value)) {
    return Number.isSafeInteger(value) ? { tag: 'integer', val: BigInt(value) } : { tag: 'number', val: value };
  }
  const expected = 'a string, a boolean, a finite number or a bigint of 64 bits';
  throw new Failure('invalid', `cannot set ${attribute}: expected ${expected}, got ${String(value)}`);
}

/** @param {import('./jmx.js').AttributeVariant} variant */
const fromVariant = ({ val }) => (typeof val === 'bigint' && Number.isSafeInteger(Number(val)) ? Number(val) : val);

/** @param {import('./jmx.js').JmxOptions} options */
function encodeOptions(options) {
  words([options.node ?? '']);
  const document = toContract(options);
  return JSON.stringify({ ...document, 'timeout-ms': limitMs(document['timeout-ms']) });
}
