// The ranges that the job has repaired, and those that are left: `node.repairs`. repairs.d.ts
// describes the functions.
import { fromContract, toContract, wholeMs } from './sent.js';

/** @type {typeof import('./repairs.js').repairsOf} */
export const repairsOf = (host) => ({
  add(keyspace, ranges, beganMs, options = {}) {
    const spans = ranges.map(({ start, end }) => ({ start, end }));
    host.addRepaired(JSON.stringify(toContract({ ...options, keyspace, ranges: spans, beganMs: wholeMs(beganMs) })));
  },
  remaining(keyspace, { sinceMs = 0, ...options } = {}) {
    const query = JSON.stringify(toContract({ ...options, keyspace, sinceMs: wholeMs(sinceMs) }));
    return { ranges: [], shared: [], stranded: [], retry: [], ...fromContract(JSON.parse(host.remaining(query))) };
  },
  ring: ({ refresh = false } = {}) => ({ hasLeft: false, ...fromContract(JSON.parse(host.ring(refresh))) }),
});
