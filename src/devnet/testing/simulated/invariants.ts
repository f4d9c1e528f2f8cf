/** Says what must hold in every mesh that has come to rest. */
import { channelFaults, pairUp } from './invariants/channels.ts';
import { circleFaults } from './invariants/circles.ts';
import { moneyFaults } from './invariants/money.ts';
import { NO_OUTSIDE, type OutsideAccounts } from './invariants/outside.ts';
import { paymentFaults } from './invariants/payments.ts';
import type { Mesh } from './mesh.ts';

export { journalFaults, journalHashes } from './invariants/journals.ts';

/** Returns what is wrong with a mesh, one line for each fault. */
export function faultsOf(mesh: Mesh, outside: OutsideAccounts = NO_OUTSIDE): string[] {
  if (!mesh.isAtRest)
    return mesh.problems.length > 0
      ? [...mesh.problems]
      : [`the mesh did not come to rest: ${unrest(mesh).join('; ')}`];
  const channels = pairUp(mesh);
  return [
    ...mesh.problems,
    ...channels.faults,
    ...channels.pairs.flatMap((channel) => channelFaults(channel, mesh.allowsHardship)),
    ...paymentFaults(mesh, channels, outside),
    ...mesh.nodes.flatMap((node) => node.indexFaults()),
    ...circleFaults(mesh, channels),
    ...moneyFaults(mesh, channels, outside),
    ...outside.faults(),
  ];
}

function unrest(mesh: Mesh): string[] {
  const waiting = mesh.nodes.flatMap((node): string[] => {
    if (!node.isUp) return [`${node.name} is down`];
    const { payments, channels } = node.node;
    const stuck = [...channels.all()].filter(
      ({ isUsable, htlcs, data }) => !isUsable || htlcs.size > 0 || data.splices !== undefined,
    );
    const actors = Object.entries(payments.liveActors).filter(([, count]) => count > 0);
    return [
      ...stuck.map(
        ({ index, value, htlcs }) =>
          `${node.name}'s channel ${index} is ${JSON.stringify(value)} with ${htlcs.size} HTLCs`,
      ),
      ...actors.map(([kind, count]) => `${node.name} has ${count} ${kind} under way`),
    ];
  });
  return mesh.chain.hasUnconfirmed ? [...waiting, 'a transaction is unconfirmed'] : waiting;
}
