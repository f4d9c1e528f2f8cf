/** Gets a guest its play money and its first channel. Each step asks the node what is done, so it can run again. */
import { toMsat, type NodeId } from '../../../protocols/units.ts';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import { signedText } from '../../devnet/cluster/sharing/contract.ts';
import { isLasting, isUsable } from '../../devnet/topology/site.ts';
import type { Client, Output } from '../../sdk/client/client.ts';
import { NotDoneError } from '../exit.ts';
import { shortNodeName } from '../render/names.ts';
import type { FaucetClient } from './faucet-client.ts';
import type { Steps } from './steps.ts';

const CHANNEL_SAT = 1_000_000n;
/** The channel works without its announcement, which only a cluster without blocks holds up for longer. */
const ANNOUNCEMENT_MS = 15_000;

export type Channel = Output<'channels'>['channels'][number];

export const lastingChannels = async (client: Client): Promise<Channel[]> =>
  (await client.channels({})).channels.filter(isLasting);

export async function getPlayMoney(client: Client, faucet: FaucetClient, steps: Steps): Promise<void> {
  const [{ address }, { addresses }] = await Promise.all([client.newaddress(), client.getinfo()]);
  const request = {
    address,
    multiaddrs: addresses.filter((each) => /^\/ip4\/[^/]+\/tcp\/\d+$/.test(each)).slice(0, 32),
  };
  const { signature } = await client.signmessage({ message: signedText(request) });
  let paidAt: number | undefined;
  await steps.until(async () => {
    try {
      paidAt ??= (await faucet.funds({ ...request, signature })).blockHeight;
    } catch (error) {
      if (error instanceof NotDoneError && error.code === 'cluster_busy') return `waiting, since ${error.message}`;
      throw error;
    }
    const [{ blockHeight }, { onchain }] = [await client.getinfo(), await client.balance()];
    // The faucet pays only once, so a node that has spent its grant must not wait for another.
    const isPaid = onchain.confirmedSat > 0n || blockHeight > paidAt + 1;
    return isPaid ? undefined : 'waiting for the play money to confirm';
  });
  steps.done(`the wallet has ${formatSat((await client.balance()).onchain.confirmedSat)} of play money`);
}

/** Opens a channel with the first of these peers that accepts. Half of it goes to the peer, so that it can receive. */
export async function openFirstChannel(client: Client, peers: readonly NodeId[]): Promise<void> {
  for (const nodeId of peers) {
    try {
      await client.open({ nodeId, amountSat: CHANNEL_SAT, pushMsat: toMsat(CHANNEL_SAT / 2n), public: true });
      return;
    } catch (error) {
      const isRefusal = error instanceof ApiError && !(error instanceof ConnectionError);
      if (!isRefusal || nodeId === peers.at(-1)) throw error;
    }
  }
}

/** Resolves with a channel that can be used, once the node knows that others can route through it. */
export async function usableChannel(client: Client, ownId: NodeId, steps: Steps): Promise<Channel> {
  const usable = Promise.withResolvers<Channel>();
  await steps.until(async () => {
    const channels = await lastingChannels(client);
    const found = channels.find(isUsable);
    if (found !== undefined) return void usable.resolve(found);
    return channels.some(({ state }) => state !== 'normal')
      ? 'waiting for the channel to confirm'
      : "waiting for the channel's peer";
  });
  const channel = await usable.promise;
  let { alias } = channel;
  await steps.attempt(async () => {
    const { nodes, channels } = await client.graph({ nodeId: ownId }).catch(() => ({ nodes: [], channels: [] }));
    alias ??= nodes.find(({ nodeId }) => nodeId === channel.nodeId)?.alias;
    const isAnnounced = channels.some(({ policy1, policy2 }) => policy1 !== undefined && policy2 !== undefined);
    return isAnnounced && alias !== undefined ? undefined : "waiting for the channel's announcement";
  }, ANNOUNCEMENT_MS);
  steps.done(`a channel with ${shortNodeName(channel.nodeId, alias)} can be used`);
  return { ...channel, alias };
}
