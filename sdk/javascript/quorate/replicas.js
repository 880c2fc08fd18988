// Token ranges and replica locks: `node.replicas`. replicas.d.ts describes the functions.
import { fromContract, toContract, wholeMs, words } from './sent.js';

/** @type {typeof import('./replicas.js').replicasOf} */
export const replicasOf = (host) => ({
  keyspaces: () => fromContract(JSON.parse(host.keyspaces())),
  ranges(keyspace) {
    words([keyspace]);
    return fromContract(JSON.parse(host.ranges(keyspace)));
  },
  claim(nodes, { gates = [], patienceMs = 0, ...unknown } = {}) {
    if (!Array.isArray(nodes) || !Array.isArray(gates)) throw new TypeError('nodes and gates must be arrays');
    // Unknown options are sent too, so that quorate rejects a misspelt one.
    const claim = { ...unknown, nodes: words(nodes), gates: words(gates), patienceMs: wholeMs(patienceMs) };
    return { down: [], unmet: [], ...fromContract(JSON.parse(host.claim(JSON.stringify(toContract(claim))))) };
  },
  release(restMs = 0) {
    host.release(wholeMs(restMs));
  },
});
