/** The commands that open, resize and close channels. Each can wait for its result. */
import {
  hasClosingTransaction,
  isClosingCooperatively,
  isPendingOpen,
  type Lifecycle,
} from '../../../machines/channel/lifecycle.ts';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import { lifecycleText } from '../../common/state-text.ts';
import { harmless, list, table } from '../../common/text.ts';
import type { Input, Output } from '../../sdk/client/client.ts';
import { channelsWithIds } from '../aliases.ts';
import type { Call, CommandOf, MethodCommand } from '../command.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { followChannel, followSplice } from '../follow.ts';
import { CLOSES } from '../links.ts';
import { briefChannel, renderChannel, renderClose } from '../render/channels.ts';
import { fullNodeName } from '../render/names.ts';
import { contributionFacts, renderBegunSplice } from '../render/splices.ts';
import { isAll, readSplice } from '../splice-words.ts';
import { satFromText } from '../verbs.ts';

/** Lets the argument `amountSat` be the word `all`. */
const amountOrAll: Pick<MethodCommand, 'read' | 'arrange'> = {
  read: { amountSat: (text, usual) => (isAll(text) ? text : usual(text)) },
  arrange: (given) => (isAll(given.amountSat) ? { ...given, amountSat: undefined, all: true } : given),
};

export const channel: CommandOf<'channel'> = {
  text: renderChannel,
  brief: briefChannel,
  after({ closedMatches = [] }, { note }) {
    if (closedMatches.length > 0)
      note(`Closed channels match too: ${closedMatches.map((id) => id.slice(0, 16)).join(', ')}\n`);
  },
};

export const open: CommandOf<'open'> = {
  ...amountOrAll,
  text: ({ channelId, amountSat, fundingOutpoint, dualFunding, warning }, peers) =>
    list({
      channel: channelId,
      amount: amountSat === undefined ? undefined : formatSat(amountSat),
      funding: fundingOutpoint,
      peer: peers?.get(channelId),
      ...contributionFacts(dualFunding),
      warning,
    }),
  channelIds: ({ channelId }) => [channelId],
  peerName: fullNodeName,
  fee: ({ amountSat, all, utxos, feeratePerKw }) => ({ action: 'open', amountSat, all, utxos, feeratePerKw }),
  options: {
    wait: {
      help: 'Wait for a deposit that is needed to confirm, and then until the channel can be used',
      awaitsDeposit: true,
      async run(call) {
        const { channelId } = call.warned(await call.client.open(call.input));
        printChannel(call, await whileFunded(waitForOpening(call, channelId)));
      },
    },
  },
};

export const openmany: CommandOf<'openmany'> = {
  text({ channels, warning }) {
    const rows = channels.map(({ nodeId, channelId, fundingOutpoint }) => [nodeId, channelId, fundingOutpoint]);
    const opened = table(['NODE ID', 'CHANNEL', 'FUNDING'], rows, 'No channels.');
    // Only a channel that is opened alone can be dual-funded.
    const dualFunding = channels[0]?.dualFunding;
    return dualFunding === undefined ? opened : `${opened}\n\n${list({ ...contributionFacts(dualFunding), warning })}`;
  },
  arrange: async (given, command) => (await import('../lists/channel-list.ts')).withChannels(given, command),
  fee({ channels, feeratePerKw, utxos }) {
    const amountSat = channels.reduce((sum, channel) => sum + channel.amountSat, 0n);
    return { action: 'open', amountSat, numChannels: channels.length, feeratePerKw, utxos };
  },
  options: {
    wait: {
      help: 'Wait for a deposit that is needed to confirm, and then until all channels can be used',
      awaitsDeposit: true,
      async run(call) {
        const { channels } = call.warned(await call.client.openmany(call.input));
        for (const { channelId } of channels) await whileFunded(waitForOpening(call, channelId));
        const ids = channels.map(({ channelId }) => channelId);
        call.print('channels', { channels: await whileFunded(channelsWithIds(call.client, ids)) });
      },
    },
  },
};

export const suggest: CommandOf<'suggest'> = {
  ...amountOrAll,
  text({ amountSat, peers, advice }) {
    const entries = peers.map(({ nodeId, alias, reason }) => `${fullNodeName(nodeId, alias)}\n  ${harmless(reason)}`);
    const command = peers[0] && `To open a channel with the first:\n  runnel open ${peers[0].nodeId} ${amountSat}`;
    return [...entries, advice && harmless(advice), command].filter(Boolean).join('\n\n');
  },
};

const asTyped = (text: string): string => text;

export const splice = (action: 'spliceIn' | 'spliceOut'): MethodCommand<Input<typeof action>, Output<'spliceIn'>> => ({
  text: renderBegunSplice,
  // The words are read together, since either of them may be the amount.
  read: { channel: asTyped, amountSat: asTyped, address: asTyped },
  arrange: (given, { example }) => readSplice(given, satFromText, (message) => new UsageError(message, example)),
  fee(input) {
    const { channel, amountSat, address, all, feeratePerKw } = input as Input<'spliceOut'>;
    return { action, channel, amountSat, address, all, feeratePerKw, utxos: (input as Input<'spliceIn'>).utxos };
  },
  options: {
    wait: {
      help: 'Wait until the channel has its new size',
      async run(call) {
        const begun = call.warned(await call.client[action](call.input as Input<'spliceIn'>));
        printChannel(call, await whileFunded(followSplice(call.client, call.progress, begun), 'splice'));
      },
    },
  },
});

const runClose = async (call: Call<Input<'close'>>): Promise<void> => call.print('channel', await closeAndWait(call));

export const close: CommandOf<'close'> = {
  text: renderClose,
  link: { ...CLOSES, field: 'address' },
  fee: ({ channel, force, feeratePerKw }) => ({ action: 'close', channel, force, feeratePerKw }),
  options: {
    wait: { help: 'Wait until the closing transaction confirms', run: runClose },
    waitResolved: { help: 'Wait until all outputs are resolved, with 100 confirmations', run: runClose },
  },
};

const printChannel = ({ json, verbose, print }: Call<unknown>, channel: Output<'channel'>): void =>
  json || verbose ? print('channel', channel) : print('channels', { channels: [channel] });

/** Waits for channels that are funded or spliced. If the node is lost meanwhile, the error says that this is done. */
async function whileFunded<T>(wait: Promise<T>, by: 'funding' | 'splice' = 'funding'): Promise<T> {
  try {
    return await wait;
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    const hint = `do not repeat the command: \`runnel channels\` shows the progress`;
    throw new NotDoneError(
      exitStatus.unreachable,
      error.code,
      `the ${by} transaction is sent, but ${error.message}`,
      hint,
    );
  }
}

/** A channel passes through these states in a cooperative close. */
const mayCloseTogether = (state: Lifecycle): boolean =>
  state === 'normal' || isClosingCooperatively(state) || hasClosingTransaction(state);

function waitForOpening({ client, progress }: Call<unknown>, channelId: string): Promise<Output<'channel'>> {
  return followChannel(
    client,
    progress,
    async () => channelId,
    ({ state }) => state === 'normal',
    ({ state, error }) =>
      isPendingOpen(state) && error === undefined
        ? undefined
        : `the channel did not open: ${error ?? `its state is ${lifecycleText(state)}`}`,
  );
}

/**
 * Closes a channel, and waits until the closing transaction is in a block or, on request, until all of it is final. A
 * forced close may end with either side's commitment, and so may a close that was already under way. A close together
 * with the peer counts as failed if a commitment ends the channel.
 */
function closeAndWait({ client, progress, input, options, warned }: Call<Input<'close'>>): Promise<Output<'channel'>> {
  let isTakenUp = false;
  const begin = async (): Promise<string> => {
    try {
      return warned(await client.close(input)).channelId;
    } catch (error) {
      // The channel is already closing, so this only waits.
      if (!(error instanceof ApiError) || error.code !== 'channel_closing') throw error;
      isTakenUp = true;
      return (await client.channel({ channel: input.channel })).channelId;
    }
  };
  const isAsAsked = ({ state, closing, error }: Output<'channel'>): boolean =>
    input.force === true ||
    isTakenUp ||
    (mayCloseTogether(state) && error === undefined && (closing === undefined || closing.kind === 'mutual'));
  const hasCome = ({ state, closing }: Output<'channel'>): boolean =>
    state === 'closed' || (options.waitResolved !== true && (closing?.confirmations ?? 0) > 0);
  return followChannel(
    client,
    progress,
    begin,
    (channel) => isAsAsked(channel) && hasCome(channel),
    (channel) => {
      const { state, error } = channel;
      if (state === 'fallenBehind') return `this node cannot close the channel: ${error ?? 'it has lost channel data'}`;
      return isAsAsked(channel)
        ? undefined
        : `the channel did not close cooperatively: ${error ?? `its state is ${lifecycleText(state)}`}`;
    },
  );
}
