// CQL statements: `node.cql`. cql.d.ts describes the functions.
import { parseExact } from './exact-json.js';
import { limitMs, toContract, words } from './sent.js';

export const RANDOM_PASSWORD = '{quorate:random-password}';
export const DEFAULT_PASSWORD = '{quorate:default-password}';

/** @param {string} text */
export const quoteString = (text) => `'${text.replaceAll("'", "''")}'`;

/** @param {string} name */
export const quoteName = (name) => `"${name.replaceAll('"', '""')}"`;

/** @type {typeof import('./cql.js').cqlOf} */
export const cqlOf = (host) => ({
  query: (statement, options = {}) => parseRows(host.queryCql(words([statement])[0], encodeOptions(options))),
  execute: (statement, options = {}) => parseRows(host.executeCql(words([statement])[0], encodeOptions(options))),
});

/** @param {import('./cql.js').CqlOptions} options */
function encodeOptions(options) {
  words([options.node ?? '', options.consistency ?? '', ...Object.values(options.login ?? {})]);
  const document = toContract(options);
  return JSON.stringify({ ...document, 'timeout-ms': limitMs(document['timeout-ms']) });
}

/** @param {string} json */
const parseRows = (json) => ({ columns: [], rows: [], warnings: [], ...parseExact(json) });
