// The cluster's history of backups: `node.backups`. backups.d.ts describes the functions.
import { wholeMs, words } from './sent.js';

/** @type {typeof import('./backups.js').backupsOf} */
export const backupsOf = (host) => ({
  context() {
    // The ring keeps the contract's spelling, so that plugins in all languages store it alike.
    const context = JSON.parse(host.backupContext());
    const { ring = {}, 'has-approvals': hasApprovals = false, replication = {} } = context;
    const { 'last-drilled': lastDrilled, drills } = context;
    return {
      ring,
      hasApprovals,
      replication,
      ...(lastDrilled && { lastDrilled }),
      ...(drills && { drills }),
    };
  },
  groupRings: (rings) => JSON.parse(host.groupRings(JSON.stringify(rings))),
  jobState: (job) => JSON.parse(host.jobState(words([job])[0])),
  reportMade: ({ complete }) => host.reportBackups(JSON.stringify({ event: 'made', complete })),
  reportDrill(tag, node, createdMs) {
    host.reportBackups(JSON.stringify({ event: 'drill', tag, node, backup: wholeMs(createdMs) }));
  },
  reportChanged(createdMs, to, { ring } = {}) {
    host.reportBackups(JSON.stringify({ event: 'changed', backups: createdMs.map(wholeMs), ring, to }));
  },
});
