// The cluster's history of backups: `node.backups`. backups.d.ts describes the functions.
import { wholeMs, words } from './sent.js';

/** @type {typeof import('./backups.js').backupsOf} */
export const backupsOf = (host) => ({
  context() {
    // The ring keeps the contract's spelling, so that plugins in all languages store it alike.
    const { ring = {}, 'has-approvals': hasApprovals = false } = JSON.parse(host.backupContext());
    return { ring, hasApprovals };
  },
  groupRings: (rings) => JSON.parse(host.groupRings(JSON.stringify(rings))),
  jobState: (job) => JSON.parse(host.jobState(words([job])[0])),
  reportMade: ({ complete }) => host.reportBackups(JSON.stringify({ event: 'made', complete })),
  reportChanged(createdMs, to, { ring } = {}) {
    host.reportBackups(JSON.stringify({ event: 'changed', backups: createdMs.map(wholeMs), ring, to }));
  },
});
