/** Derives the closing transactions of `option_simple_close` from a channel's data. */
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { minOf, toSatFloor, type DisplayTxid } from '../../../protocols/units.ts';
import { closingFee, type BuiltClosing } from '../../commitment/closing-transaction.ts';
import {
  buildSimpleClosing,
  dustThreshold,
  isDust,
  isRelayed,
  relayFeeOf,
  simpleOutputs,
  type CloseTerms,
  type ClosingVariant,
} from '../../commitment/simple-closing-transaction.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import { closingFunds } from '../closing/transaction.ts';
import { negotiated } from '../context.ts';
import type { ChannelData, SignedClose } from '../data.ts';

/**
 * The maximum number of signed closing transactions per side. The limit keeps the stored channel small. For comparison,
 * eclair allows its peer ten closing transactions.
 */
export const MAX_CLOSES = 20;

/** Builds a closing transaction. Throws `CommitmentError` if the closer cannot afford the closing fee. */
export const simpleClosing = (
  data: ChannelData,
  { terms, variant }: Pick<SignedClose, 'terms' | 'variant'>,
): BuiltClosing => buildSimpleClosing(closingFunds(negotiated(data)), terms, variant);

/** Returns the signed closing transactions for which `closer` pays the fee, oldest first. */
export const closesOf = ({ simpleClose }: ChannelData, closer: Side): readonly SignedClose[] =>
  simpleClose?.signed?.filter(({ terms }) => terms.closer === closer) ?? [];

export const simpleCloseTxids = (data: ChannelData): DisplayTxid[] =>
  data.simpleClose?.signed?.map((close) => displayTxid(simpleClosing(data, close).txid)) ?? [];

/** Returns whether mempools would accept `next` as a replacement for `old` (BIP 125, rules 3 and 4). */
export const replaces = (next: BuiltClosing, old: BuiltClosing): boolean =>
  isRelayed(next) && (!isRelayed(old) || next.feeSatoshis >= old.feeSatoshis + relayFeeOf(next));

/**
 * Returns whether mempools would reject the closing transaction `close` at `height`. Such a transaction can exist
 * because we must sign the peer's `closing_complete` even if its fee is too low or its locktime is in the future.
 */
export const isStuck = (data: ChannelData, close: SignedClose, height: number): boolean =>
  close.terms.locktime > height || !isRelayed(simpleClosing(data, close));

/**
 * Returns the closing transaction that we expect to be in the mempool. We find it by applying the RBF rules to all
 * signed closing transactions in order. Any of the other signed transactions could still confirm instead.
 */
export function leadingClose(data: ChannelData): SignedClose | undefined {
  const [first, ...later] = data.simpleClose?.signed ?? [];
  return (
    first &&
    later.reduce((old, next) => (replaces(simpleClosing(data, next), simpleClosing(data, old)) ? next : old), first)
  );
}

/**
 * Returns the terms of a closing transaction in which `closer` pays the fee at `feeratePerKw`. If `closer` cannot
 * afford the full fee, the result depends on its role:
 * - The channel's opener pays as much as it can, because the opener would have to pay for a force close anyway.
 * - For the accepter, the result is undefined.
 *
 * If `closer` has the greater balance, the fee must not reduce the closer's output to dust
 * (BOLT 2, "Closing Negotiation: closing_complete and closing_sig").
 */
export function termsAt(data: ChannelData, closer: Side, feeratePerKw: number): CloseTerms | undefined {
  const local = { msat: data.toLocalMsat, script: data.localShutdownScript };
  // If we do not know the peer's script yet, use our own script as a placeholder for the fee estimate.
  const remote = { msat: data.toRemoteMsat, script: data.remoteShutdownScript ?? local.script };
  const [payer, other] = closer === 'local' ? [local, remote] : [remote, local];
  const paid = [payer, other].filter(({ msat, script }) => toSatFloor(msat) >= dustThreshold(script));
  const feeSat = closingFee(
    Math.max(feeratePerKw, FLOOR_FEERATE_PER_KW),
    paid.map(({ script }) => script),
  );
  const maxSat = toSatFloor(payer.msat) - (payer.msat < other.msat ? 0n : dustThreshold(payer.script));
  const isOpener = data.isOpener === (closer === 'local');
  if (maxSat <= 0n || (feeSat > maxSat && !isOpener)) return undefined;
  return {
    closer,
    closerScriptpubkey: payer.script,
    closeeScriptpubkey: other.script,
    feeSatoshis: minOf(feeSat, maxSat),
    // A locktime of 0 is valid at any height, even if the peer lags behind or a reorg happens.
    locktime: 0,
  };
}

/**
 * Returns the variants of the closing transaction that we sign in our `closing_complete`. We expect the peer to choose
 * the first variant in the list (BOLT 2, "Closing Negotiation: closing_complete and closing_sig").
 */
export function offeredVariants(data: ChannelData, terms: CloseTerms): readonly [ClosingVariant, ...ClosingVariant[]] {
  const { closer, closee } = simpleOutputs({ localMsat: data.toLocalMsat, remoteMsat: data.toRemoteMsat }, terms);
  if (data.toLocalMsat < data.toRemoteMsat) return [isDust(closer) ? 'closeeOutputOnly' : 'closerAndCloseeOutputs'];
  return isDust(closee) ? ['closerOutputOnly'] : ['closerAndCloseeOutputs', 'closerOutputOnly'];
}

/** Builds the closing transaction that we expect the peer to sign if we propose `terms` in `closing_complete`. */
export const expectedClosing = (data: ChannelData, terms: CloseTerms): BuiltClosing =>
  simpleClosing(data, { terms, variant: offeredVariants(data, terms)[0] });

/**
 * Returns the terms of our next `closing_complete` at `feeratePerKw`. Returns undefined in these cases:
 * - We cannot afford the fee.
 * - The fee is too low to replace our previous closing transaction by RBF.
 * - We have reached `MAX_CLOSES`.
 */
export function nextTerms(data: ChannelData, feeratePerKw: number): CloseTerms | undefined {
  const terms = termsAt(data, 'local', feeratePerKw);
  const own = closesOf(data, 'local');
  const last = own.at(-1);
  if (terms === undefined || last === undefined) return terms;
  return own.length < MAX_CLOSES && replaces(expectedClosing(data, terms), simpleClosing(data, last))
    ? terms
    : undefined;
}
