// Files on the current node: `node.files`. files.d.ts describes the functions.
import { Failure, bytes, fromContract, sizeLimit, toContract, words } from './sent.js';

/** @type {typeof import('./files.js').filesOf} */
export const filesOf = (host) => ({
  stat(path) {
    words([path]);
    return parseFacts(host.stat(path));
  },
  read(path, maxBytes) {
    words([path]);
    const content = host.read(path, sizeLimit(maxBytes));
    return {
      bytes: content.bytes,
      facts: parseFacts(content.facts),
      get text() {
        return decode(content.bytes, path);
      },
    };
  },
  writeAtomic(path, data, options = {}) {
    words([path]);
    return parseFacts(host.writeAtomic(path, bytes(data), encodeOptions(options)));
  },
  put(sha256, path, options = {}) {
    words([sha256, path]);
    return parseFacts(host.put(sha256, path, encodeOptions(options)));
  },
  copy(source, path, options = {}) {
    words([source, path]);
    return parseFacts(host.copy(source, path, encodeOptions(options)));
  },
  remove(path, sha256) {
    words([path, sha256]);
    host.remove(path, sha256);
  },
});

/** @param {string} json */
const parseFacts = (json) => fromContract(JSON.parse(json));

/** @param {import('./files.js').WriteOptions} options */
function encodeOptions(options) {
  if (typeof options.mode === 'number') {
    throw new Failure('invalid', 'mode must be a string of octal digits, such as "644"');
  }
  words([options.replaces ?? '', options.mode ?? '', options.backup ?? '']);
  return JSON.stringify(toContract(options));
}

/**
 * Decodes strictly: text with replaced characters would damage the file if it were written back.
 * @param {Uint8Array} content
 * @param {string} path
 */
function decode(content, path) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content);
  } catch {
    throw new Failure('invalid', `${path} is not valid UTF-8`);
  }
}
