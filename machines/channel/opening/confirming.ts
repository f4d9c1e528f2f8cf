/** Tracks the confirmations of the funding transaction until both sides have sent channel_ready. */
import { equals } from 'uint8arrays';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import { negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { FundingDepth } from '../events.ts';
import { isBeforeEdition, isFirstEdition } from '../policy.ts';
import { always, step, type EventOf, type Guards } from '../stepping.ts';
import { isImmature } from './maturity.ts';

/**
 * Returns true if all of these conditions hold:
 * - The peer opened the channel.
 * - The funding transaction never confirmed.
 * - Our balance is zero.
 *
 * We may forget such a channel if it has no HTLCs (BOLT 5, "Failing a Channel").
 */
const isWorthless = ({ isOpener, shortChannelId, toLocalMsat }: ChannelData): boolean =>
  !isOpener && shortChannelId === undefined && toLocalMsat === 0n;

/** Returns whether the output at the funding outpoint has the agreed amount and script. */
function paysFunding({ data }: ChannelContext, event: EventOf<'fundingDepth'>): boolean {
  const { scriptPubkey } = fundingOutput(data.local.fundingPubkey, negotiated(data).remote.fundingPubkey);
  return event.amountSat === data.fundingSatoshis && equals(event.script, scriptPubkey);
}

/**
 * Returns the short channel id, which is the funding output's position in the chain (BOLT 7, "Definition of
 * short_channel_id").
 */
function placeOf(
  { funding }: ChannelData,
  { blockHeight, transactionIndex }: EventOf<'fundingDepth'>,
): bigint | undefined {
  return funding && scidFromParts({ blockHeight, transactionIndex, outputIndex: funding.outputIndex });
}

/**
 * Stores the confirmations of the funding transaction, and the resulting short channel id (BOLT 7, "Definition of
 * short_channel_id").
 */
function noteDepth(_context: ChannelContext, event: FundingDepth, shortChannelId: bigint | undefined): Step {
  const { type: _type, ...confirmation } = event;
  if (confirmation.depth === 0) return { data: { confirmation: undefined } };
  return { data: { confirmation, shortChannelId } };
}

/**
 * Stores the peer's second per-commitment point and, if present, the peer's SCID alias
 * (BOLT 2, "The channel_ready Message").
 */
function receiveReady(_context: ChannelContext, message: MessageOf<'channel_ready'>): Step {
  return { data: { remoteNextPoint: message.secondPerCommitmentPoint, remoteAlias: message.shortChannelIdAlias } };
}

/**
 * Assigns an SCID alias to a channel that was stored without an alias. If we have already sent channel_ready, we resend
 * that message to give the peer the alias.
 */
function giveAlias({ data }: ChannelContext, { alias }: { readonly alias: bigint }): Step {
  return { data: { localAlias: alias }, effects: data.localReady ? [{ type: 'sendReady' }] : [] };
}

export const confirmingGuards = {
  isWorthless: ({ context }) => isWorthless(context.data) && context.htlcs.size === 0,
  isUnconfirmed: ({ context }) => context.data.confirmation === undefined,
  isZeroConf: ({ context }) => context.data.isZeroConf === true,
  holdsTrustedMoney: ({ context: { data, htlcs } }) =>
    data.isZeroConf === true && (!isWorthless(data) || htlcs.size > 0),
  peerWaitsForNoBlock: ({ context }) => context.data.minimumDepth === 0,
  hasNoAlias: ({ context }) => context.data.localAlias === undefined,
  bringsNewAlias: ({ context, event }) =>
    event.type === 'channel_ready' &&
    event.shortChannelIdAlias !== undefined &&
    event.shortChannelIdAlias !== context.data.remoteAlias &&
    !isFirstEdition(context.environment.policy),
  isDeepEnough: ({ context, event }) =>
    event.type === 'fundingDepth' &&
    event.depth >= Math.max(1, context.data.minimumDepth) &&
    (!isImmature(event) || isBeforeEdition(3, context.environment.policy)) &&
    paysFunding(context, event),
  paysSomethingElse: ({ context, event }) =>
    event.type === 'fundingDepth' && event.depth > 0 && !paysFunding(context, event),
  knowsSecondPoint: ({ context }) => context.data.remoteNextPoint !== undefined,
  isUnfunded: ({ event }) => event.type === 'fundingDepth' && event.depth === 0,
} satisfies Guards;

export const confirmingActions = {
  rebroadcastFunding: always(({ data: { fundingTransaction: transaction, confirmation } }) =>
    transaction === undefined || confirmation !== undefined
      ? {}
      : { effects: [{ type: 'broadcastFunding', transaction }] },
  ),
  noteDepth: step('fundingDepth', (context, event) => noteDepth(context, event, placeOf(context.data, event))),
  noteReady: always(() => ({ data: { localReady: true } })),
  sendReady: always(() => ({ effects: [{ type: 'sendReady' }] })),
  receiveReady: step('channel_ready', receiveReady),
  noteAlias: step('channel_ready', (_context, message) => ({ data: { remoteAlias: message.shortChannelIdAlias } })),
  giveAlias: step('giveAlias', giveAlias),
  tellUsable: always(() => ({ effects: [{ type: 'channelUsable' }] })),
  tellUnusable: always(() => ({ effects: [{ type: 'channelUnusable' }] })),
};
