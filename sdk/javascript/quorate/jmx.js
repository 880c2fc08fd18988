// MBeans: `node.jmx`. jmx.d.ts describes the functions.
import { parseExact } from './exact-json.js';
import { limitMs, toContract, words } from './sent.js';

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
  };
}

/** @param {import('./jmx.js').JmxOptions} options */
function encodeOptions(options) {
  words([options.node ?? '']);
  const document = toContract(options);
  return JSON.stringify({ ...document, 'timeout-ms': limitMs(document['timeout-ms']) });
}
