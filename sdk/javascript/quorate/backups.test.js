// Tests of the history of backups.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Scripted } from './testing.js';

test('a report names the stored ring', () => {
  const ring = { members: [{ 'host-id': 'a' }] };
  const host = new Scripted(['backups context', { ring, hasApprovals: true }], ['backups report']);
  const { backups } = host.node();
  assert.deepEqual(backups.context(), { ring, hasApprovals: true, replication: {} });
  backups.reportChanged([7], 'removed', { ring });
  assert.deepEqual(host.backupReports, [{ event: 'changed', backups: [7], ring, to: 'removed' }]);
});
