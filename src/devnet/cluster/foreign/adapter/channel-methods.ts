/** Answers the methods about peers and channels. */
import { ApiError } from '../../../../api/errors.ts';
import { isMultiaddr } from '../../../../common/input/peer-address.ts';
import type { Input, Output } from '../../../../features/all/contract.ts';
import { waitUntil } from '../../wait.ts';
import type { Channel } from '../driver.ts';
import type { Adapter, Methods } from './adapter.ts';
import { isClosing, summaryOf } from './channel-views.ts';

/** A node has this long to show what it has agreed to: a connection, or a new channel. */
const SHOW_TIMEOUT_MS = 30_000;

export function channelMethods(adapter: Adapter): Methods {
  const { driver, names } = adapter;
  return {
    peers: { takes: [], answer: async () => ({ peers: await peers(adapter) }) },
    connect: { takes: ['nodeId', 'address'], answer: (input) => connect(adapter, input) },
    disconnect: { takes: ['nodeId', 'force'], answer: (input) => disconnect(adapter, input) },
    open: { takes: ['nodeId', 'amountSat', 'pushMsat', 'private'], answer: (input) => open(adapter, input) },
    channels: {
      // The drivers list no channel that is over, so `closed` adds none.
      takes: ['nodeId', 'state', 'closed'],
      answer: async ({ nodeId: ref, state }) => {
        const nodeId = ref === undefined ? undefined : await names.node(ref);
        const channels = (await driver.channels()).filter(
          (channel) => (nodeId ?? channel.nodeId) === channel.nodeId && (state ?? channel.state) === channel.state,
        );
        const aliases = await names.aliases(channels.map((channel) => channel.nodeId));
        return { channels: channels.map((channel) => summaryOf(channel, aliases)) };
      },
    },
    close: {
      takes: ['channel', 'force'],
      answer: async ({ channel: ref, force = false }) => {
        const channel = await names.channel(ref);
        await driver.close(channel, { force });
        const now = (await driver.channels()).find(({ channelId }) => channelId === channel.channelId) ?? channel;
        // The node has agreed to close, but may not show that yet.
        const state = isClosing(now) ? now.state : force ? 'closing' : 'shuttingDown';
        return summaryOf({ ...now, state }, await names.aliases([]));
      },
    },
    setpolicy: {
      takes: [
        'channel',
        'feeBaseMsat',
        'feeProportionalMillionths',
        ...(driver.setsCltvDelta ? ['cltvExpiryDelta' as const] : []),
      ],
      answer: (input) => setpolicy(adapter, input),
    },
  };
}

async function peers({ driver, names }: Adapter): Promise<Output<'peers'>['peers']> {
  const [connected, channels] = await Promise.all([driver.peers(), driver.channels()]);
  const nodeIds = [...new Set([...connected, ...channels].map(({ nodeId }) => nodeId))];
  const aliases = await names.aliases(nodeIds);
  return nodeIds.map((nodeId) => {
    const link = connected.find((peer) => peer.nodeId === nodeId);
    const numChannels = channels.filter((channel) => channel.nodeId === nodeId).length;
    return { nodeId, alias: aliases.get(nodeId), address: link?.address, connected: link !== undefined, numChannels };
  });
}

async function connect(adapter: Adapter, { nodeId: ref, address }: Input<'connect'>): Promise<Output<'connect'>> {
  const { driver, names, title } = adapter;
  const nodeId = await names.node(ref);
  const isConnected = async (): Promise<boolean> => (await driver.peers()).some((peer) => peer.nodeId === nodeId);
  if (!(await isConnected())) {
    if (address === undefined || isMultiaddr(address)) {
      throw new ApiError('invalid', 'address_needed', `${title} needs the peer's address as host:port`, {
        hint: "the peer's `getinfo` shows that address",
      });
    }
    await driver.connect(nodeId, address).catch(async (error: unknown) => {
      // The peer may have connected first.
      if (!(await isConnected())) throw error;
    });
    await waitUntil(`${title} is connected`, SHOW_TIMEOUT_MS, async () =>
      (await isConnected()) ? undefined : 'it is not',
    );
  }
  const peer = (await peers(adapter)).find((each) => each.nodeId === nodeId);
  return peer ?? { nodeId, connected: false, numChannels: 0 };
}

async function disconnect(
  adapter: Adapter,
  { nodeId: ref, force }: Input<'disconnect'>,
): Promise<Output<'disconnect'>> {
  const nodeId = await adapter.names.node(ref);
  const peer = (await peers(adapter)).find((each) => each.nodeId === nodeId);
  if (peer?.connected !== true) return {};
  if (peer.numChannels > 0 && force !== true) {
    throw new ApiError('conflict', 'peer_has_channels', 'the peer has channels with this node', {
      hint: 'add --force to disconnect all the same',
    });
  }
  await adapter.driver.disconnect(nodeId);
  return {};
}

async function open({ driver, names, title }: Adapter, input: Input<'open'>): Promise<Output<'open'>> {
  const { amountSat: fundingSat = 0n, pushMsat = 0n, private: isPrivate = false } = input;
  const fundingTxid = await driver.open({ nodeId: await names.node(input.nodeId), fundingSat, pushMsat, isPrivate });
  let opened: Channel | undefined;
  await waitUntil(`${title} lists its new channel`, SHOW_TIMEOUT_MS, async () => {
    opened = (await driver.channels()).find(({ fundingOutpoint }) => fundingOutpoint.startsWith(fundingTxid));
    return opened === undefined ? `it has none that ${fundingTxid} funds` : undefined;
  });
  const { channelId = '', fundingOutpoint = '' } = opened ?? {};
  return { channelId, fundingOutpoint, fundingTxid };
}

/** A channel has no policy until it is usable. So one that is still confirming gets it then, and is not in the answer. */
async function setpolicy({ driver, names, watcher }: Adapter, input: Input<'setpolicy'>): Promise<Output<'setpolicy'>> {
  const set = async (channel: Channel) => {
    const before = await driver.policy(channel);
    const policy = {
      ...before,
      feeBaseMsat: input.feeBaseMsat ?? before.feeBaseMsat,
      feeProportionalMillionths: input.feeProportionalMillionths ?? before.feeProportionalMillionths,
      cltvExpiryDelta: input.cltvExpiryDelta ?? before.cltvExpiryDelta,
    };
    await driver.setPolicy(channel, policy);
    return { channelId: channel.channelId, shortChannelId: channel.shortChannelId, policy };
  };
  const chosen = input.channel === undefined ? await driver.channels() : [await names.channel(input.channel)];
  const channels: Output<'setpolicy'>['channels'] = [];
  for (const channel of chosen) {
    if (channel.state === 'confirming') watcher.whenUsable(channel.channelId, set);
    else if (channel.state === 'normal') channels.push(await set(channel));
  }
  return { channels };
}
