// Makes the component plugin.wasm of plugin.js and wit/world.wit: `npm run build`.
import { _addPreopen } from '@bytecodealliance/preview2-shim/filesystem';
import { componentize } from '@bytecodealliance/componentize-js';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { camelCase } from './sent.js';

const ENTRY = 'plugin.entry.js';

const world = await readFile('wit/world.wit', 'utf8');
const kind = /^\s*include quorate:plugin\/(command|strategy)@/m.exec(world)?.[1];
if (!kind) throw new Error('wit/world.wit includes neither quorate:plugin/command nor quorate:plugin/strategy');
const wanted = [...world.matchAll(/^\s*import quorate:plugin\/([a-z-]+)@/gm)].map((found) => found[1]);
const interfaces = [...(kind === 'command' ? ['log', 'flow', 'cluster'] : []), ...wanted];

// A module can import only what its world has, so that this one is written to measure.
const entry = [
  ...interfaces.map((name) => `import * as ${camelCase(name)} from 'quorate:plugin/${name}@0.1.0';`),
  `import * as component from './quorate/component.js';`,
  `import './plugin.js';`,
  `export const ${kind}Plugin = component.${kind}Plugin({ ${interfaces.map(camelCase).join(', ')} });`,
];
await writeFile(ENTRY, entry.join('\n'));
try {
  _addPreopen('/', '/'); // The tool reads the folder wit through WASI.
  const { component } = await componentize({
    sourcePath: ENTRY,
    witPath: 'wit',
    worldName: 'plugin',
    disableFeatures: ['stdio', 'random', 'clocks', 'http', 'fetch-event'],
  });
  await writeFile('plugin.wasm', component);
} finally {
  await rm(ENTRY);
}
