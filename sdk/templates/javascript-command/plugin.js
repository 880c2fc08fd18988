// The command `hello-restart`.
import { ServiceCommand, command, done, skipped } from './quorate/index.js';

/** @type {import('./quorate/index.js').Manifest} */
const manifest = {
  name: 'hello-restart',
  version: '0.1.0',
  summary: 'Drain a node, restart Cassandra on it, wait until the node is healthy',
  impact: 'down',
  gates: ['new-process'],
  programs: ['service'],
  arguments: [
    { name: 'unless-version', kind: 'text', help: 'Skip nodes that run this Cassandra version' },
    ServiceCommand.argument(),
    { name: 'wait-timeout', kind: 'duration', help: "Fail if the node is not healthy after this time", default: '10m' },
  ],
};

/**
 * @param {import('./quorate/index.js').Node} node
 * @param {import('./quorate/index.js').Args} args
 */
export function run(node, args) {
  if (node.version && node.version === args.text('unless-version')) {
    return skipped(`it runs ${node.version} already`);
  }
  const service = new ServiceCommand(args);
  service.check(node);
  // An earlier attempt may have left the node stopped.
  if (node.facts.state.startsWith('U')) {
    node.progress('draining');
    node.nodetool('drain').check();
  }

  node.progress('restarting');
  service.stop(node);
  service.start(node);

  node.progress('waiting until healthy');
  const now = node.waitHealthy(args.durationMs('wait-timeout'));
  return done(`restarted, it runs ${now.version ?? 'an unknown version'} now`);
}

command(manifest, run);
