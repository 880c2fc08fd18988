// The strategy `biggest-rack-first`.
import { Failure, strategy } from './quorate/index.js';

/** @type {import('./quorate/index.js').StrategyManifest} */
const manifest = {
  name: 'biggest-rack-first',
  version: '0.1.0',
  summary: 'One rack at a time, largest rack first',
  arguments: [
    { name: 'at-most', kind: 'integer', help: 'Maximum nodes per rack that are unavailable at once', default: '1' },
  ],
};

/**
 * @param {import('./quorate/index.js').View} view
 * @param {import('./quorate/index.js').Args} args
 */
export function propose(view, args) {
  const maxOut = args.integer('at-most') ?? 0;
  if (maxOut < 1) throw new Failure('usage', '--at-most must be at least 1');

  /** @type {Map<string, { name: string, begun: boolean, nodes: number[] }>} */
  const racks = new Map();
  for (const { id, dataCenter, rack, phase } of view.nodes) {
    const name = JSON.stringify([dataCenter, rack]);
    const one = racks.get(name) ?? { name, begun: false, nodes: [] };
    racks.set(name, one);
    if (phase === 'waiting') one.nodes.push(id);
    else one.begun = true;
  }
  // The topology can change during a job: finish the current rack first.
  const order = [...racks.values()].sort(
    (a, b) => Number(b.begun) - Number(a.begun) || b.nodes.length - a.nodes.length || (a.name < b.name ? -1 : 1),
  );
  return order.filter(({ nodes }) => nodes.length).map(({ nodes }) => ({ nodes, maxOut }));
}

strategy(manifest, propose);
