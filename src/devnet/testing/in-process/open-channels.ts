import type { Sat } from '../../../../protocols/units.ts';
import { openChannel, type Party } from '../../topology/open.ts';
import type { TopologyChannel, TopologyNode } from '../../topology/topology.ts';
import { MeshError } from '../mesh-error.ts';
import { COIN_SAT, COINS_PER_NODE } from '../simulated/mesh.ts';
import type { MeshHost } from './host.ts';
import { spreadGossip } from './spread-gossip.ts';

/** BOLT 7, "The announcement_signatures Message": channels are announced from six confirmations on. */
const ANNOUNCEMENT_DEPTH = 6;
/** A channel's coin has this much more than its capacity, for the fee of the funding. */
const FEES_SAT = 100_000n;

/**
 * Funds and opens channels, and resolves once every node that can hear of them has. The wallets of `newcomers` get coins
 * for a test to spend, unless they are to start empty.
 */
export async function openChannels(
  host: MeshHost,
  channels: readonly TopologyChannel[],
  newcomers: readonly TopologyNode[] = [],
): Promise<void> {
  const { simulation } = host;
  const coins = [
    ...newcomers
      .filter(({ empty }) => empty !== true)
      .flatMap(({ name }) => Array.from({ length: COINS_PER_NODE }, () => coinFor(host, name, COIN_SAT))),
    ...channels.map(({ from, capacitySat }) => coinFor(host, from, capacitySat + FEES_SAT)),
  ];
  if (coins.length > 0) simulation.chain.fund(coins);
  await simulation.everybodySees();
  if (channels.length === 0) return host.quiet();
  for (const channel of channels) await open(host, channel);
  const depths = channels.map(({ to }) => host.simulated(to).node.options.channelPolicy.minimumDepth);
  await simulation.mine(Math.max(ANNOUNCEMENT_DEPTH, ...depths));
  await spreadGossip(host);
}

/** Returns a payment to a new address of a node, for the chain's faucet. */
export function coinFor(host: MeshHost, name: string, amountSat: Sat) {
  return { script: host.simulated(name).node.wallet.newAddress().script, amountSat };
}

async function open(host: MeshHost, channel: TopologyChannel) {
  const { from, to } = channel;
  const party = (name: string): Party => ({ name, id: host.node(name).nodeId, client: host.node(name) });
  try {
    await host.node(from).connect({ nodeId: host.node(to).nodeId });
    await openChannel(party(from), party(to), channel);
  } catch (cause) {
    throw new MeshError('channel_refused', (cause as Error).message, { from, to }, { cause });
  }
}
