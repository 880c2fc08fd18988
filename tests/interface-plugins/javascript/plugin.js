// Uses the optional interfaces. `sdk/templates/interface-cases.json` has the expected calls.
import {
  Failure, NODETOOL_CALL, RANDOM_PASSWORD, beanProperty, command, done, quoteName, quoteString, skipped,
} from './quorate/index.js';

const manifest = {
  name: 'interfaces',
  version: '0.1.0',
  summary: 'Any',
  impact: 'none',
  permissions: ['report-repairs', 'report-backups', 'remote-secrets'],
  beans: ['d:*'],
  jmxOperations: ['count-repairs'],
  writableAttributes: [{ bean: 'org.apache.cassandra.db:*', attribute: 'Value' }],
  savedSettings: ['concurrent_reads', 'concurrent_writes'],
  settings: ['concurrent_reads', 'concurrent_writes'],
  help: { group: 'data', suggestFor: ['any'] },
  clusterChange: 'delete',
  arguments: [
    { name: 'jar', kind: 'upload', help: 'Any' },
    { name: 'rest', kind: 'duration', help: 'Any', tunable: true },
    { name: 'add', kind: 'file', help: 'Any', newHosts: true },
    { name: 'password', kind: 'text', help: 'Any', secret: true },
    { name: 'mode', kind: 'text', help: 'Any', choices: ['a', 'b'], valueName: 'MODE', heading: 'More' },
  ],
};

function run(node, args) {
  if (node.context.stage === 'cql') return lockRole(node, args);
  if (node.context.stage === 'jmx') return readBeans(node);
  if (node.context.stage === 'jmx-change') return done(`${node.jmx.invoke({ operation: 'count-repairs' })}`);
  if (node.context.stage === 'jmx-write') return setAttributes(node);
  if (node.context.stage === 'settings-save') return saveSettings(node);
  if (node.context.stage === 'machines') return swapMachine(node);
  if (node.context.stage === 'repairs') return addRemaining(node);
  if (node.context.stage === 'backups') return reportBackups(node);
  if (node.context.stage === 'service') return restart(node);
  if (node.context.stage === 'settings') return editSettings(node);
  if (node.context.stage === 'results') return report(node);
  if (node.context.stage === 'secrets') return sendSecret(node, args);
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

function lockRole({ cql }, args) {
  const { columns, rows, warnings } = cql.query(`SELECT * FROM ${quoteName('A"b')}`);
  const [role, factors, token] = rows[0];
  const login = { user: 'admin', password: args.text('password') };
  const options = { node: 'n2', consistency: 'ALL', login, loopback: true, timeoutMs: 5 };
  cql.execute(`ALTER ROLE ${quoteString(role)} WITH PASSWORD = ${RANDOM_PASSWORD}`, options);
  return done(`${columns[0]} ${factors['eu-west']} ${token} ${warnings[0]}`);
}

function readBeans({ jmx }) {
  const beans = jmx.names('d:*');
  const [{ error }, { value }] = jmx.read(beans.map((bean) => [bean, 'Value']), { node: 'n2', timeoutMs: 5 });
  return done(`${beanProperty(beans[0], 'k')} ${error.code} ${error.message} ${value['eu-west']}`);
}

function setAttributes({ jmx }) {
  const changes = ['zä', true, -(2n ** 63n), -0.5].map((value) => jmx.set('org.apache.cassandra.db:k=a', 'Value', value));
  return done(changes.map(({ before, after }) => `${before}>${after}`).join(' '));
}

function saveSettings({ settings }) {
  return settings.save({ concurrent_reads: '64', concurrent_writes: '8' }) ? done('saved') : skipped('unchanged');
}

function swapMachine({ machines }) {
  const [created, old] = [machines.create(), machines.find('n2')];
  if (!old) return skipped('no machine');
  machines.stop('n2');
  machines.delete('n2');
  return done(`${created.name} ${created.address} ${old.id}`);
}

function reportBackups({ backups }) {
  const { ring, hasApprovals } = backups.context();
  const [group] = backups.groupRings([ring]);
  backups.reportMade({ complete: backups.jobState('j1') === 'closed' && hasApprovals });
  backups.reportChanged([1767225600000], 'removed');
  return done(String(group));
}

function addRemaining({ repairs }) {
  const ring = repairs.ring({ refresh: true });
  const left = repairs.remaining('shop', { dataCenter: 'dc1', sinceMs: 5 });
  repairs.add('shop', left.ranges, 7, { excludedTables: ['log'] });
  return done(`${ring.id} ${left.stranded.length}`);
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

function restart(node) {
  node.checkMayStart();
  node.stopCassandra({ drain: false });
  node.startCassandra();
  return done('restarted');
}

function editSettings(node) {
  const { settings } = node;
  const { confDir, yaml, home, log, commitlog, hints, savedCaches, data } = settings.paths();
  const values = settings.read('concurrent_reads', 'data_file_directories', 'num_tokens', 'client_encryption_options');
  const hasChanged = settings.edit({ concurrent_reads: '64', concurrent_writes: null });
  if (hasChanged) restart(node);
  const summary = [confDir, yaml, home, log, commitlog, hints, savedCaches, ...data, ...values].join('|');
  return hasChanged ? done(summary) : skipped(summary);
}

function report({ results }) {
  results.print(results.targets().join(' '));
  const rows = results.values('read').map(({ node, status, value }) => [node, status, value?.['free-bytes']]);
  results.printTable(['NODE', 'STATUS', 'FREE'], rows);
  results.setValue(results.valueOfNode('read', 'n1').value);
  results.addFinding('low');
  return done(results.valueOfNode('read', 'n0').node);
}

function sendSecret(node, args) {
  const handle = args.text('password');
  node.shell('login').with({ secretEnv: { MY_KEY: handle }, secretStdin: handle }).check();
  throw new Failure('login', 'no', { remedy: 'new-job', argument: 'password' });
}

function plan(_, { cluster, newHosts }) {
  if (cluster === 'cloud') {
    return [
      { name: 'machines', newMachines: [{ dataCenter: 'dc2', rack: 'a' }], needsProvider: true },
      { name: 'leave', change: { kind: 'leave', wholeDataCenter: true }, withoutClients: true },
      { name: 'delete', clusterChange: 'delete' },
    ];
  }
  if (!newHosts.length) return [{ name: 'work', claims: true }];
  return [
    { name: 'join', select: { keys: newHosts }, change: { kind: 'join', stallMs: 5 }, ifStopped: 'shrink' },
    { name: 'cleanup', needsStableRing: true },
  ];
}

command(manifest, run, plan);
