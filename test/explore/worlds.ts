/** Says where each world begins, and what the owners of its two ends may ask for. */
import type { ChannelSnapshot } from '../../machines/channel/channel.ts';
import type { ChannelData } from '../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { isOpen, lifecycleOf } from '../../machines/channel/lifecycle.ts';
import type { ChannelFormat } from '../../machines/channel/opening/channel-type.ts';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { approvalOf, bumpCommand } from '../harness/channel/approvals.ts';
import { FUNDING_TXID, preimageOf, type Party } from '../harness/channel/pair.ts';
import { replacementCommand, spliceCommand, SPLICING } from '../harness/channel/splices.ts';
import { nextSight, type Chain } from './chain.ts';

export interface Bounds {
  /** By default the world begins with an open channel. */
  readonly opens?: boolean;
  readonly announces?: boolean;
  readonly isZeroConf?: boolean;
  /** The opening is dual-funded, and Bob adds so many sat. `splices` then counts the replacements of its funding. */
  readonly contribution?: number;
  readonly format?: ChannelFormat;
  /** Alice, who has opened the channel, and Bob each offer so many HTLCs. A withdrawn one may be offered again. */
  readonly htlcs: readonly [number, number];
  readonly feeUpdates?: number;
  /** Either owner may close, or both. */
  readonly close?: 'legacy' | 'simple';
  /** The two owners may ask for so many splices and replacements together. */
  readonly splices?: number;
  readonly reorgs?: number;
  /**
   * Anything may happen before an end signs its updates. A node is there while `SigningDelay` holds its signature, and
   * when it hears of a lost link in the turn that brought the updates.
   */
  readonly signsLate?: boolean;
  /** An interruption is a lost link, or a crash and restart of one end. */
  readonly interruptions: number;
}

export const featuresOf = ({ close, splices }: Bounds): ChannelData['features'] => [
  ...(close === 'simple' ? (['option_simple_close'] as const) : []),
  ...(splices === undefined ? [] : SPLICING),
];

export const PUSH_MSAT = 300_000_000n;
export const FIRST_FEERATE = 1_000;

export interface Command {
  readonly event: ExternalChannelEvent;
  /** Nobody has to give this command, so the way to a state of rest must not need it. */
  readonly isOptional: boolean;
}

/** Returns what the owner, the wallet or the chain may tell an end now. */
export function commandsFor(party: Party, snapshot: ChannelSnapshot, chain: Chain, bounds: Bounds): Command[] {
  const sight = nextSight(snapshot.data, chain, bounds);
  return [
    ...[...answers(party, snapshot), ...(sight ? [sight] : [])].map((event) => ({ event, isOptional: false })),
    ...wishes(party, snapshot, chain, bounds).map((event) => ({ event, isOptional: true })),
  ];
}

/** The amounts of different HTLCs add up to different sums. Every second one is too small for an output. */
function htlcOf(isOpener: boolean, id: bigint) {
  const seed = 2 * Number(id) + (isOpener ? 1 : 2);
  return { amountMsat: (id % 2n === 0n ? 1_000_001n : 1_001n) << BigInt(seed), paymentPreimage: preimageOf(seed) };
}

function* answers(party: Party, { value, data, htlcs }: ChannelSnapshot): Generator<ExternalChannelEvent> {
  const step = typeof value.lifecycle === 'object' && 'opening' in value.lifecycle && value.lifecycle.opening;
  if (step === 'idle' && data.isOpener) yield { type: 'open', pushMsat: data.dualFunding ? 0n : PUSH_MSAT };
  if (step === 'fundingTransaction')
    yield { type: 'fundingReady', transaction: Uint8Array.of(1), txid: FUNDING_TXID, outputIndex: 1 };
  const funding = typeof value.funding === 'object' && 'negotiating' in value.funding && value.funding.negotiating;
  if (funding === 'checking') yield approvalOf(party, data);
  for (const { details, state } of htlcs) {
    const { id } = details;
    if (state !== 'RCVD_ADD_ACK_REVOCATION' || data.heldRemovals?.some((held) => held.id === id)) continue;
    const { paymentPreimage } = htlcOf(!data.isOpener, id);
    yield { type: 'removeHtlc', id, removal: { kind: 'fulfilled', paymentPreimage } };
    yield { type: 'removeHtlc', id, removal: { kind: 'failed', reason: new Uint8Array(256) } };
  }
}

function wishes(party: Party, { value, data }: ChannelSnapshot, chain: Chain, bounds: Bounds): ExternalChannelEvent[] {
  const events: ExternalChannelEvent[] = [];
  const { isOpener, nextLocalHtlcId: id } = data;
  if (id < bounds.htlcs[isOpener ? 0 : 1]) {
    const { amountMsat, paymentPreimage } = htlcOf(isOpener, id);
    const terms = { amountMsat, paymentHash: sha256(paymentPreimage), cltvExpiry: 500 };
    events.push({ type: 'addHtlc', reference: `${id}`, ...terms, onionRoutingPacket: new Uint8Array(1_366) });
  }
  const feeratePerKw = (data.feeUpdates.at(-1) ?? data).feeratePerKw + 250;
  if (isOpener && feeratePerKw <= FIRST_FEERATE + 250 * (bounds.feeUpdates ?? 0))
    events.push({ type: 'setFeerate', feeratePerKw });
  // A close may also come after the peer's, and the two owners want different fees.
  const hasAsked = data.closing.isChosen === true || data.fundingSpend !== undefined;
  if (bounds.close !== undefined && (isOpen(lifecycleOf(value)) || !hasAsked))
    events.push({ type: 'close', scriptpubkey: undefined, feeratePerKw: isOpener ? 1_500 : 2_000, isChosen: true });
  const mayAsk = chain.splicesAsked < (bounds.splices ?? 0);
  const attempt = data.openingAttempts?.at(-1);
  if (mayAsk && attempt && party.contributionSat > 0n) events.push(bumpCommand(party, attempt.feeratePerKw + 300));
  if (mayAsk && data.formerFundings === undefined && data.dualFunding === undefined) {
    const last = data.splices?.at(-1);
    if (last === undefined) events.push(spliceCommand(party, isOpener ? 200_000n : -50_000n));
    else if (last.isInitiator) events.push(replacementCommand(party, last.contribution, last.feeratePerKw + 300));
  }
  return events;
}

/** CI explores the small bounds. `scripts/explore` explores the full ones unless it is told otherwise. */
export const worlds: Readonly<Record<string, Readonly<Record<'small' | 'full', Bounds>>>> = {
  payments: {
    small: { htlcs: [1, 1], feeUpdates: 1, interruptions: Infinity },
    full: { htlcs: [2, 2], feeUpdates: 1, interruptions: Infinity },
  },
  'legacy-close': {
    small: { htlcs: [1, 0], close: 'legacy', interruptions: 1 },
    full: { htlcs: [1, 1], feeUpdates: 1, close: 'legacy', reorgs: 1, interruptions: Infinity },
  },
  'simple-close': {
    small: { htlcs: [0, 1], close: 'simple', interruptions: 1 },
    full: { htlcs: [1, 1], feeUpdates: 1, close: 'simple', reorgs: 1, interruptions: Infinity },
  },
  splice: {
    small: { htlcs: [1, 0], splices: 2, interruptions: 1 },
    full: { htlcs: [1, 1], splices: 2, interruptions: 2 },
  },
  'splice-reorg': {
    small: { htlcs: [0, 0], splices: 2, reorgs: 1, interruptions: 2 },
    full: { announces: true, htlcs: [0, 1], splices: 3, reorgs: 1, interruptions: 2 },
  },
  opening: {
    small: { opens: true, announces: true, htlcs: [0, 0], reorgs: 1, interruptions: Infinity },
    full: { opens: true, announces: true, htlcs: [1, 1], reorgs: 2, interruptions: Infinity },
  },
  'dual-funding': {
    small: { opens: true, contribution: 500_000, htlcs: [0, 0], splices: 1, reorgs: 1, interruptions: 2 },
    full: { opens: true, contribution: 500_000, htlcs: [1, 1], splices: 2, reorgs: 1, interruptions: Infinity },
  },
  'zero-fee': {
    small: { format: 'zero_fee', htlcs: [1, 0], close: 'legacy', interruptions: 1 },
    full: { format: 'zero_fee', htlcs: [2, 1], close: 'legacy', reorgs: 1, interruptions: Infinity },
  },
  'zero-conf': {
    small: { opens: true, isZeroConf: true, announces: true, htlcs: [0, 0], reorgs: 1, interruptions: Infinity },
    full: { opens: true, isZeroConf: true, announces: true, htlcs: [1, 1], reorgs: 1, interruptions: Infinity },
  },
};
