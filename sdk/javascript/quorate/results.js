// Values for later stages, and the job's report: `node.results`. results.d.ts describes the functions.
import { Failure, told, words } from './sent.js';

/** @param {import('./results.js').EncodedValue} result */
const decode = ({ node, status, json }) => ({ node, status, value: json ? JSON.parse(json) : undefined });

/**
 * Refuses the values that `JSON.stringify` would silently turn into `null` or `{}`.
 * @type {(key: string, value: unknown) => unknown}
 */
function refuseLoss(_, value) {
  const isLost = typeof value === 'number' ? !Number.isFinite(value) : value instanceof Map || value instanceof Set;
  if (isLost) throw new TypeError(`${value} has no JSON form`);
  return value;
}

/** @param {unknown} value */
function encode(value) {
  try {
    return JSON.stringify(value ?? null, refuseLoss);
  } catch (error) {
    throw new Failure('invalid', `cannot encode the run's value: ${error}`);
  }
}

/** @param {unknown[]} row */
function cells(row) {
  if (!Array.isArray(row)) throw new Failure('invalid', `a table's row must be an array, got '${told(row)}'`);
  return Array.from(row, told);
}

/** @type {typeof import('./results.js').resultsOf} */
export const resultsOf = (host) => ({
  targets: () => host.jobTargets(),
  setValue: (value) => host.setValue(encode(value)),
  values: (stage) => host.stageValues(words([stage])[0]).map(decode),
  valueOfNode(stage, key) {
    words([stage, key]);
    return decode(host.valueOfNode(stage, key));
  },
  print: (text) => host.printText(told(text)),
  printTable: (columns, rows) => host.printTable(cells(columns), Array.from(rows, cells)),
  addFinding: (text) => host.addFinding(told(text)),
});
