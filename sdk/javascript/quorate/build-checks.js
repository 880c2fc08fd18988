// The checks of build.mjs, which report a mistake with its line. They are no part of the component.
import { camelCase, toContract } from './sent.js';

/**
 * The part of JSON Schema that the manifests use.
 * @typedef {object} Schema
 * @property {string} [$ref]
 * @property {string | string[]} [type]
 * @property {Schema[]} [anyOf] A type, and null.
 * @property {{ const?: string, enum?: string[] }[]} [oneOf]
 * @property {string[]} [enum]
 * @property {Schema} [items]
 * @property {Record<string, Schema>} [properties]
 * @property {string[]} [required]
 */

/** @typedef {Record<string, string>} Sources The text of each of the plugin's files. */

/**
 * Returns `plugin.js:9` if exactly one place of the sources has the text, and otherwise `plugin.js`.
 * @type {(sources: Sources, text: string | RegExp) => string}
 */
export function placeOf(sources, text) {
  const places = Object.entries(sources).flatMap(([file, source]) => {
    const parts = source.split(text);
    return parts.slice(1).map(() => `${file}:${parts[0].split('\n').length}`);
  });
  return places.length === 1 ? places[0] : 'plugin.js';
}

/**
 * Returns a message for each key and value of a manifest that the host would refuse.
 * @type {(manifest: object, type: string, definitions: Record<string, Schema>, sources: Sources) => string[]}
 */
export function manifestMistakes(manifest, type, definitions, sources) {
  /** @type {(path: string, text: string) => string[]} */
  const mistake = (path, text) => {
    const key = path.replace(/^.*\.|\[\d+\]$/g, '').replace(/\W/g, '.');
    return [`${placeOf(sources, new RegExp(`\\b${key}['"]?\\s*:`))}: ${path} ${text}`];
  };

  /** @type {(path: string, value: unknown, schema: Schema) => string[]} */
  const check = (path, value, schema) => {
    if (schema.$ref) return check(path, value, definitions[schema.$ref.replace('#/$defs/', '')]);
    if (schema.anyOf) return check(path, value, schema.anyOf[0]);
    const got = `got ${JSON.stringify(value)}`;
    const words = schema.enum ?? schema.oneOf?.flatMap((choice) => choice.enum ?? choice.const ?? []);
    if (words?.length) {
      return words.some((word) => word === value) ? [] : mistake(path, `must be one of ${words.join(', ')}, ${got}`);
    }
    const [expected] = [schema.type].flat();
    const actual = Array.isArray(value) ? 'array' : Number.isInteger(value) ? 'integer' : typeof (value ?? undefined);
    if (expected && actual !== expected) return mistake(path, `must be of the type ${expected}, ${got}`);
    const { items, properties, required = [] } = schema;
    if (items && Array.isArray(value)) return value.flatMap((item, index) => check(`${path}[${index}]`, item, items));
    if (!properties) return [];
    const missing = required.filter((key) => !Object.hasOwn(Object(value), key));
    return [
      ...Object.entries(Object(value)).flatMap(([key, member]) => {
        const inner = `${path}.${camelCase(key)}`;
        if (Object.hasOwn(properties, key)) return check(inner, member, properties[key]);
        return key === 'optional' ? [] : mistake(inner, 'is not a known key: see quorate/contract.d.ts');
      }),
      ...missing.flatMap((key) => mistake(path, `lacks the key ${camelCase(key)}`)),
    ];
  };

  // The host gets this document, which has no functions and no undefined members.
  return check('manifest', JSON.parse(JSON.stringify(toContract(manifest))), definitions[type]);
}

/**
 * Returns a message for each function that needs more parameters than it gets.
 * @type {(functions: Record<string, unknown>, sources: Sources) => string[]}
 */
export function parameterMistakes(functions, sources) {
  const parameters = { run: 'node, args', plan: 'args, context', propose: 'view, args' };
  return Object.entries(parameters).flatMap(([role, given]) => {
    const found = functions[role];
    if (typeof found !== 'function' || found.length <= 2) return [];
    const place = placeOf(sources, String(found));
    return [`${place}: ${role} must take (${given}), but takes ${found.length} parameters`];
  });
}

/**
 * Returns the plugin's part of an error of componentize-js, or undefined for another error.
 * @param {string} message
 */
export function topLevelMistake(message) {
  const [, text] = message.split('Exception while evaluating top-level script\n');
  if (text === undefined) return undefined;
  const [exception, stack = ''] = text.split('\nAdditionally, ');
  const caller = /@(?!quorate\/)(\S+:\d+:\d+)$/m.exec(stack)?.[1];
  return (caller ? exception.replace(/^quorate\/\S+/, caller) : exception).trimEnd();
}
