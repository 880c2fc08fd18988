// JSON with Cassandra's own data, whose keys and integers must stay as they are.

/**
 * Parses without `fromContract`, which would rename the keys of maps, such as data centers.
 * `JSON.parse` rounds large integers, such as tokens, so it gets each number's index instead.
 * @param {string} json
 */
export function parseExact(json) {
  /** @type {string[]} */
  const numbers = [];
  const indexed = json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : String(numbers.push(token) - 1),
  );
  return JSON.parse(indexed, (_, value) => (typeof value === 'number' ? parseNumber(numbers[value]) : value));
}

/** @param {string} text */
const parseNumber = (text) =>
  /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);

/**
 * Encodes a value whose keys keep their spelling. `JSON.stringify` refuses a `bigint`.
 * @param {unknown} value
 * @returns {string}
 */
export function exactJson(value) {
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return `[${value.map(exactJson)}]`;
  if (value === null || typeof value !== 'object') return JSON.stringify(value ?? null);
  return `{${Object.entries(value).map(([key, one]) => `${JSON.stringify(key)}:${exactJson(one)}`)}}`;
}
