// What crosses the boundary: texts, times and numbers as the contract has them.

export class Failure extends Error {
  constructor(code, message, extra = {}) {
    super(told(message));
    Object.assign(this, { name: 'Failure', code: told(code), extra });
  }
}

/** A value as people are told it: nothing is an empty text, and half a character is `\ufffd`. */
export const told = (value) => String(value ?? '').toWellFormed();

/** One of the contract's levels. What isn't known is `info`: a line ends no run. */
export function knownLevel(name) {
  const level = told(name).toLowerCase();
  if (level === 'warning') return 'warn';
  return ['debug', 'info', 'warn', 'error'].includes(level) ? level : 'info';
}

/**
 * How far a node is, in whole numbers: thousandths where one isn't whole. What makes no sense is
 * 0 of 0, not known: progress ends no run.
 */
export function part(done, total) {
  const scale = Number.isInteger(done) && Number.isInteger(total) ? 1 : 1000;
  const both = [done, total].map((one) => (typeof one === 'number' ? Math.round(one * scale) : NaN));
  return both.every((one) => Number.isSafeInteger(one) && one >= 0) ? both : [0, 0];
}

/** The next whole millisecond. */
export function wholeMs(time) {
  if (typeof time === 'number' && time >= 0 && time <= Number.MAX_SAFE_INTEGER) return Math.ceil(time);
  throw new RangeError(`a time must be from 0 to ${Number.MAX_SAFE_INTEGER} ms, got ${String(time)}`);
}

/** A time limit: 0 is one, and undefined is none. */
export const limitMs = (time) => (time === undefined || time === null ? undefined : wholeMs(time));

/**
 * Checks the size limit of a file that is read.
 * @param {number} maxBytes
 */
export function sizeLimit(maxBytes) {
  if (Number.isSafeInteger(maxBytes) && maxBytes >= 0) return maxBytes;
  throw new RangeError(`maxBytes must be a non-negative integer, got ${String(maxBytes)}`);
}

/** Texts that have to arrive as they are: one that would be changed on the way is refused. */
export function words(given) {
  for (const word of given) {
    if (typeof word === 'string' && word.isWellFormed()) continue;
    if (typeof word === 'number') throw new Failure('invalid', `${word} is a number: use String(${word})`);
    const shown = typeof word === 'string' ? JSON.stringify(word) : String(word);
    throw new Failure('invalid', `${shown} is not a valid UTF-8 string`);
  }
  return given;
}

/** A text as bytes, or bytes as they are. */
export const bytes = (text) => (text instanceof Uint8Array ? text : new TextEncoder().encode(words([text])[0]));

/** A run of capitals is one word: `timeoutMS` as `timeoutMs`. */
const dashed = (name) =>
  name
    .replace(/([a-z0-9])([A-Z])/g, '$1-$2')
    .replace(/([A-Z])([A-Z][a-z])/g, '$1-$2')
    .toLowerCase();
export const camelCase = (name) => name.replace(/-([a-z])/g, (_, letter) => letter.toUpperCase());

/** Members that aren't the contract's: names that people chose. */
const FREE = ['env', 'secretEnv', 'secret-env', 'arguments', 'replication'];

/** Members that hold a plugin's own value, which may be a list too. */
const OWN = ['baseline', 'peerBaseline', 'peer-baseline'];

/** The contract writes `timeout-ms`, JavaScript `timeoutMs`. */
export function toContract(value) {
  return renamed(value, dashed);
}

/** The other way; null becomes undefined. */
export function fromContract(value) {
  return renamed(value, camelCase);
}

function renamed(value, rename) {
  if (Array.isArray(value)) return value.map((one) => renamed(one, rename));
  if (value === null || typeof value !== 'object') return value ?? undefined;
  const member = ([name, one]) => {
    const free = OWN.includes(name) || (FREE.includes(name) && !Array.isArray(one));
    return [rename(name), free ? one : renamed(one, rename)];
  };
  return Object.fromEntries(Object.entries(value).map(member));
}
