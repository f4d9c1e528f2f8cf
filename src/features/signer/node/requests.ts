/** Describes the steps of the node's channels as requests for its signer. Each function reads the state after the step. */
import type { Transaction } from 'bitcoinjs-lib';
import { fundingOf, negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../../machines/channel/events.ts';
import type { CloseTerms, ClosingVariant } from '../../../../machines/commitment/simple-closing-transaction.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import type { HtlcState } from '../../../../machines/htlc/htlc.machine.ts';
import type { Request, Updates } from '../../../../protocols/signer/messages.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';

/** Returns the incoming HTLC for which the channel has offered the HTLC `id`, if it is a forward. */
export type IncomingOf = (id: bigint) => HtlcLocation | undefined;

/** Returns the requests that tell the signer what the peer or the node has done, and that need no answer. */
export function noticesOf(channel: LiveChannel, event: ExternalChannelEvent, before: ChannelData): Request[] {
  const { data, index: channelIndex } = channel;
  const notices: Request[] = [];
  if (data.localSignatures === undefined) return notices;
  const isNew = before.localSignatures === undefined;
  if (isNew && data.isOpener) notices.push(openRequest(data));
  const message = event.type === 'message' ? event.message : undefined;
  if (message?.type === 'revoke_and_ack' && data.remoteRevocations > before.remoteRevocations)
    notices.push({ ...message, type: 'revoked', channelIndex, number: before.remoteRevocations });
  else if (data.remoteNextPoint !== undefined && (isNew || before.remoteNextPoint === undefined))
    notices.push({ type: 'ready', channelIndex, secondPerCommitmentPoint: data.remoteNextPoint });
  if (event.type === 'removeHtlc')
    notices.push(...preimagesOf(channelIndex, [channel.htlcs.get('received', event.id)]));
  return notices;
}

export const preimagesOf = (channelIndex: number, htlcs: Iterable<HtlcRow | undefined>): Request[] =>
  [...htlcs].flatMap((row) =>
    row?.details.direction === 'received' && row.removal?.kind === 'fulfilled'
      ? { type: 'preimage', channelIndex, id: row.details.id, paymentPreimage: row.removal.paymentPreimage }
      : [],
  );

/** Returns the request that stands for an effect, or undefined if the effect needs no key of the signer. */
export function requestFor(channel: LiveChannel, effect: ChannelEffect, incomingOf: IncomingOf): Request | undefined {
  const { data, index: channelIndex } = channel;
  switch (effect.type) {
    case 'sendSigned': {
      if (effect.message !== 'commitment_signed') return openRequest(data);
      const updates = updatesOf(channel, 'SENT_ADD_COMMIT', 'SENT_REMOVE_COMMIT', incomingOf);
      return { type: 'sign', channelIndex, number: data.remoteCommitmentNumber, updates };
    }
    case 'sendRevocation': {
      const updates = updatesOf(channel, 'SENT_ADD_REVOCATION', 'SENT_REMOVE_REVOCATION', () => undefined);
      const number = effect.revokedCommitmentNumber + 1;
      return data.localSignatures && { type: 'revoke', channelIndex, number, updates, ...data.localSignatures };
    }
    case 'sendClosingSigned':
    case 'broadcastClosing': {
      const { parameters, feeSatoshis } = effect.closing;
      const scripts = { localScript: parameters.localScriptpubkey, remoteScript: parameters.remoteScriptpubkey };
      const form = { type: 'legacy', feeRange: 'feeRange' in effect ? effect.feeRange : undefined } as const;
      const remoteSignature = 'remoteSignature' in effect ? effect.remoteSignature : undefined;
      return { type: 'close', channelIndex, ...scripts, feeSatoshis, form, remoteSignature };
    }
    case 'sendCloseSignatures':
      return simpleClose(channelIndex, effect.terms, effect.variants, undefined);
    case 'broadcastSimpleClose':
      return simpleClose(channelIndex, effect.close.terms, [effect.close.variant], effect.close.remoteSignature);
    case 'sendAnnouncementSignatures':
      return { type: 'announce', channelIndex, shortChannelId: effect.shortChannelId };
    case 'broadcastCommitment':
      return { type: 'forceClose', channelIndex };
    default:
      return undefined;
  }
}

export const spendRequest = ({ ins, outs, locktime }: Transaction): Request => ({
  type: 'spend',
  inputs: ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index })),
  outputs: outs.map(({ script, value }) => ({ script, amountSat: value })),
  lockTime: locktime,
});

function openRequest(data: ChannelData): Request {
  const channel = negotiated(data);
  const { channelIndex, isOpener, remoteCurrentPoint: firstPerCommitmentPoint = new Uint8Array() } = channel;
  const pushMsat = isOpener ? data.toRemoteMsat : data.toLocalMsat;
  const terms = { ...channel, pushMsat, funding: fundingOf(channel), firstPerCommitmentPoint };
  return { type: 'open', channelIndex, terms, signature: data.localSignatures?.signature };
}

function updatesOf(
  { data, htlcs }: LiveChannel,
  added: HtlcState,
  removed: HtlcState,
  incomingOf: IncomingOf,
): Updates {
  return {
    removals: htlcs.inState(removed).map(({ details: { id }, removal }) => ({
      id,
      paymentPreimage: removal?.kind === 'fulfilled' ? removal.paymentPreimage : undefined,
    })),
    feeratePerKw: data.feeUpdates.findLast(({ state }) => state === added)?.feeratePerKw,
    adds: htlcs.inState(added).map(({ details: { id, amountMsat, paymentHash, cltvExpiry } }) => ({
      id,
      amountMsat,
      paymentHash,
      cltvExpiry,
      incoming: incomingOf(id),
    })),
  };
}

function simpleClose(
  channelIndex: number,
  { closer, closerScriptpubkey, closeeScriptpubkey, feeSatoshis, locktime }: CloseTerms,
  variants: readonly ClosingVariant[],
  remoteSignature: Uint8Array | undefined,
): Request {
  const [localScript, remoteScript] =
    closer === 'local' ? [closerScriptpubkey, closeeScriptpubkey] : [closeeScriptpubkey, closerScriptpubkey];
  const form = { type: 'simple', closer, locktime, variants } as const;
  return { type: 'close', channelIndex, localScript, remoteScript, feeSatoshis, form, remoteSignature };
}
