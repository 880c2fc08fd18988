// Cassandra's paths and settings: `node.settings`. blocks.d.ts describes the functions.
import { words } from './sent.js';

/** @this {import('./blocks.js').SettingValue} */
function format() {
  if (this.kind === 'items') return `[${this.items.join(', ')}]`;
  return this.kind === 'text' ? this.text : `(${this.kind})`;
}

/** @type {typeof import('./blocks.js').settingsOf} */
export const settingsOf = (host) => ({
  paths: () => host.cassandraPaths(),
  read: (...keys) =>
    host.readSettings(words(keys)).map((value) => Object.defineProperty({ ...value }, 'toString', { value: format })),
  edit(edits) {
    // Undefined is refused: an argument that was not given must not remove a setting.
    words(Object.entries(edits).flat().filter((word) => word !== null));
    return host.editSettings(Object.entries(edits).map(([key, value]) => ({ key, value: value ?? undefined })));
  },
  save(settings) {
    words(Object.entries(settings).flat());
    return host.saveSettings(Object.entries(settings).map(([key, value]) => ({ key, value })));
  },
});
