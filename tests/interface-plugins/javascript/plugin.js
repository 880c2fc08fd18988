// Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls.
import { Failure, NODETOOL_CALL, command, done, skipped } from './quorate/index.js';

const manifest = {
  name: 'interfaces',
  version: '0.1.0',
  summary: 'Any',
  impact: 'none',
  arguments: [
    { name: 'jar', kind: 'upload', help: 'Any' },
    { name: 'rest', kind: 'duration', help: 'Any', tunable: true },
    { name: 'add', kind: 'file', help: 'Any', newHosts: true },
  ],
};

function run(node, args) {
  const [peer] = node.newHosts;
  if (peer) {
    const text = new TextDecoder().decode(node.readPeer(peer, '/conf', 2 ** 32));
    return done(node.peerScript(peer, 'df', text, NODETOOL_CALL).with({ timeoutMs: 5 }).check().stdout.text);
  }
  const jar = args.upload('jar');
  if (!jar) return lockRanges(node, args);
  const { files } = node;
  if (!files.stat('/conf')) return skipped('no file');
  const old = files.read('/conf', 2 ** 32);
  const options = { replaces: old.facts.sha256, backup: '/old' };
  const written = files.writeAtomic('/conf', Uint8Array.of(...old.bytes, 255), options);
  files.put(jar.sha256, `${jar.rest}/${jar.name}`, { mode: '644', render: true });
  files.copy('/conf', '/copy', { dryRun: true });
  files.remove('/old', old.facts.sha256);
  return done(`${old.text} ${written.size} ${written.mode} ${written.modifiedMs}`);
}

function lockRanges(node, args) {
  const { replicas } = node;
  for (const keyspace of replicas.keyspaces()) {
    for (const range of replicas.ranges(keyspace.name)) {
      const claimed = replicas.claim(range.replicas, { gates: ['no-repair'], patienceMs: 5 });
      if (claimed.down.length) throw new Failure('down', claimed.down[0]);
      for (const unmet of claimed.unmet) node.log(`${range.start} ${range.end} ${unmet.node} ${unmet.value}`);
      replicas.release(node.tuned(args).durationMs('rest'));
    }
  }
  return done(`boot ${node.refresh().live.boot}`);
}

function plan(_, { newHosts }) {
  if (!newHosts.length) return [{ name: 'work', claims: true }];
  return [
    { name: 'join', select: { keys: newHosts }, change: { kind: 'join', stallMs: 5 }, ifStopped: 'shrink' },
    { name: 'cleanup', needsStableRing: true },
  ];
}

command(manifest, run, plan);
