// Makes the component plugin.wasm of plugin.js and wit/world.wit: `npm run build`.
import { _addPreopen } from '@bytecodealliance/preview2-shim/filesystem';
import { componentize } from '@bytecodealliance/componentize-js';
import { glob, readFile, rm, writeFile } from 'node:fs/promises';
import { manifestMistakes, parameterMistakes, placeOf, topLevelMistake } from './build-checks.js';
import { theExported } from './index.js';
import { camelCase } from './sent.js';

const ENTRY = 'plugin.entry.js';

const world = await readFile('wit/world.wit', 'utf8');
const kind = /^\s*include quorate:plugin\/(command|strategy)@/m.exec(world)?.[1];
if (!kind) throw new Error('wit/world.wit includes neither quorate:plugin/command nor quorate:plugin/strategy');
const wanted = [...world.matchAll(/^\s*import quorate:plugin\/([a-z-]+)@/gm)].map((found) => found[1]);
const interfaces = [...(kind === 'command' ? ['log', 'flow', 'cluster'] : []), ...wanted];

/** Checks the plugin under Node.js, and ends the build on a mistake. Returns the places of its functions. */
async function checkPlugin() {
  try {
    await import('../plugin.js');
  } catch {
    // The component's own engine decides: it has modules that Node.js lacks.
    return {};
  }
  const { manifest, ...functions } = theExported();
  const sources = {};
  for await (const file of glob('**/*.{js,mjs}', { exclude: ['node_modules', 'quorate', '**/*.test.js'] })) {
    sources[file] = await readFile(file, 'utf8');
  }
  const { $defs } = JSON.parse(await readFile('quorate/contract.schema.json', 'utf8'));
  // A parameter that stays undefined may be meant, so the plugin still builds.
  for (const mistake of parameterMistakes(functions, sources)) console.error(`warning: ${mistake}`);
  const mistakes = manifestMistakes(manifest, kind === 'command' ? 'Manifest' : 'StrategyManifest', $defs, sources);
  if (mistakes.length) throw new Error(mistakes.join('\n'));
  return Object.fromEntries(Object.entries(functions).map(([role, found]) => [role, placeOf(sources, String(found))]));
}

const places = await checkPlugin().catch((error) => {
  console.error(error.message);
  process.exit(1);
});

// A module can import only what its world has, so that this one is written to measure.
const entry = [
  ...interfaces.map((name) => `import * as ${camelCase(name)} from 'quorate:plugin/${name}@0.1.0';`),
  `import * as component from './quorate/component.js';`,
  `import './plugin.js';`,
  `const places = ${JSON.stringify(places)};`,
  `export const ${kind}Plugin = component.${kind}Plugin({ ${interfaces.map(camelCase).join(', ')} }, places);`,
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
} catch (error) {
  const mistake = topLevelMistake(error.message);
  if (!mistake) throw error;
  console.error(mistake);
  process.exitCode = 1;
} finally {
  await rm(ENTRY);
}
