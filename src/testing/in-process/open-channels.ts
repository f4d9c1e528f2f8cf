import type { Sat } from '../../../protocols/units.ts';
import type { TopologyChannel } from '../../topology/topology.ts';
import { addressToScript, bitcoinNetwork } from '../../wallet/address.ts';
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
 * for a test to spend.
 */
export async function openChannels(
  host: MeshHost,
  channels: readonly TopologyChannel[],
  newcomers: readonly string[] = [],
): Promise<void> {
  const { simulation } = host;
  const coin = (name: string, amountSat: Sat) => {
    const { address } = host.simulated(name).node.wallet.newAddress();
    return { script: addressToScript(address, bitcoinNetwork('regtest')), amountSat };
  };
  simulation.chain.fund([
    ...newcomers.flatMap((name) => Array.from({ length: COINS_PER_NODE }, () => coin(name, COIN_SAT))),
    ...channels.map(({ from, capacitySat }) => coin(from, capacitySat + FEES_SAT)),
  ]);
  await simulation.everybodySees();
  if (channels.length === 0) return host.quiet();
  for (const channel of channels) await open(host, channel);
  const depths = channels.map(({ to }) => host.simulated(to).node.options.channelPolicy.minimumDepth);
  await simulation.mine(Math.max(ANNOUNCEMENT_DEPTH, ...depths));
  await spreadGossip(host);
}

async function open(host: MeshHost, { from, to, capacitySat, pushMsat, private: isPrivate }: TopologyChannel) {
  const [opener, { nodeId }] = [host.node(from), host.node(to)];
  try {
    await opener.connect({ nodeId });
    await opener.open({ nodeId, amountSat: capacitySat, pushMsat, private: isPrivate });
  } catch (cause) {
    const message = `${from} could not open a channel of ${capacitySat} sat with ${to}: ${(cause as Error).message}`;
    throw new MeshError('channel_refused', message, { from, to }, { cause });
  }
}
