/** Gets a guest its play money and its first channel. Each step asks the node what is done, so it can run again. */
import { toMsat, type NodeId } from '../../../protocols/units.ts';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import { signedText } from '../../devnet/cluster/sharing/contract.ts';
import { isLasting, isUsable } from '../../devnet/topology/site.ts';
import type { Client, Output } from '../../sdk/client/client.ts';
import { shortNodeName } from '../render/names.ts';
import type { FaucetClient } from './faucet-client.ts';
import type { Steps } from './steps.ts';

const CHANNEL_SAT = 1_000_000n;
/** A peer that runs has reconnected after this time. */
const RECONNECT_MS = 15_000;
/** The channel works without its announcement, which only a cluster without blocks holds up for longer. */
const ANNOUNCEMENT_MS = 15_000;

export type Channel = Output<'channels'>['channels'][number];

export async function getPlayMoney(client: Client, faucet: FaucetClient, steps: Steps): Promise<void> {
  const [{ address }, { addresses }] = await Promise.all([client.newaddress(), client.getinfo()]);
  const multiaddrs = addresses.filter((each) => /^\/ip4\/[^/]+\/tcp\/\d+$/.test(each)).slice(0, 32);
  const { signature } = await client.signmessage({ message: signedText({ address, multiaddrs }) });
  const paid = await steps.until(
    async () => (await faucet.funds({ address, multiaddrs, signature })) ?? 'waiting for the cluster, which is busy',
  );
  const { confirmedSat } = await steps.until(async () => {
    const [{ blockHeight }, { onchain }] = [await client.getinfo(), await client.balance()];
    // The faucet pays only once, so a node that has spent its grant must not wait for another.
    const isPaid = onchain.confirmedSat > 0n || blockHeight > paid.blockHeight + 1;
    return isPaid ? onchain : 'waiting for the play money to confirm';
  });
  steps.done(`the wallet has ${formatSat(confirmedSat)} of play money`);
}

/** Resolves with a usable channel. It opens one with one of `peers` if the node has none, or only with offline peers. */
export async function usableChannel(client: Client, peers: () => Promise<NodeId[]>, steps: Steps): Promise<Channel> {
  const online = async (): Promise<Channel[] | string> => {
    const channels = (await client.channels({})).channels.filter(isLasting);
    const connected = channels.filter(({ connection }) => connection === 'online' || connection === 'reestablishing');
    return channels.length === 0 || connected.length > 0 ? connected : "waiting for the channel's peer";
  };
  const found = await steps.attempt(online, RECONNECT_MS);
  if (typeof found === 'string') steps.done("the channel's peer is offline, so the node needs another channel");
  if (typeof found === 'string' || found.length === 0) await openChannel(client, await peers());
  const channel = await steps.until(
    async () => (await client.channels({})).channels.find(isUsable) ?? 'waiting for the channel to confirm',
  );
  const announced = await steps.attempt(() => announcementOf(client, channel), ANNOUNCEMENT_MS);
  const { alias } = typeof announced === 'string' ? channel : announced;
  steps.done(`a channel with ${shortNodeName(channel.nodeId, alias)} can be used`);
  return { ...channel, alias };
}

/** Takes the first peer that accepts. Half of the channel goes to the peer, so that the node can receive. */
async function openChannel(client: Client, peers: readonly NodeId[]): Promise<void> {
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

/** Once the graph has the channel and the peer's name, the node can pay others by name, and be paid by them. */
async function announcementOf(client: Client, channel: Channel): Promise<{ readonly alias: string } | string> {
  const { nodes, channels } = await client.graph({ nodeId: channel.nodeId }).catch(() => ({ nodes: [], channels: [] }));
  const alias = nodes.find(({ nodeId }) => nodeId === channel.nodeId)?.alias;
  const own = channels.find(({ shortChannelId }) => shortChannelId === channel.shortChannelId);
  const isAnnounced = !channel.announced || (own?.policy1 !== undefined && own.policy2 !== undefined);
  return isAnnounced && alias !== undefined ? { alias } : "waiting for the channel's announcement";
}
