// The command `hello-restart`: a safe restart with one step of its own.
import { command, done } from './quorate/index.js';

// quorate adds the flag `--service`.
/** @type {import('./quorate/index.js').Manifest} */
const manifest = {
  name: 'hello-restart',
  version: '0.1.0',
  summary: 'Flush and restart a node',
  impact: 'down',
  gates: ['new-process'],
  nodetoolCommands: ['flush'],
  roles: [],
};

/** @param {import('./quorate/index.js').Node} node */
export function run(node) {
  // Your own step. An earlier attempt may have left the node stopped.
  if (node.facts.state.startsWith('U')) node.nodetool('flush').check();
  node.stopCassandra();
  node.startCassandra();
  node.waitHealthy();
  return done('restarted');
}

command(manifest, run);
