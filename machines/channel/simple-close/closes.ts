/** Reads the closing transactions of `option_simple_close` off a channel's data. */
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
 * Each side may have this many closing transactions signed, so that a channel's row stays small. eclair signs ten for
 * its peer.
 */
export const MAX_CLOSES = 20;

/** Builds a closing transaction. Throws `CommitmentError` if the closer cannot pay its fee. */
export const simpleClosing = (
  data: ChannelData,
  { terms, variant }: Pick<SignedClose, 'terms' | 'variant'>,
): BuiltClosing => buildSimpleClosing(closingFunds(negotiated(data)), terms, variant);

/** Returns the signed closes whose fee this side pays, oldest first. */
export const closesOf = ({ simpleClose }: ChannelData, closer: Side): readonly SignedClose[] =>
  simpleClose?.signed?.filter(({ terms }) => terms.closer === closer) ?? [];

export const simpleCloseTxids = (data: ChannelData): DisplayTxid[] =>
  data.simpleClose?.signed?.map((close) => displayTxid(simpleClosing(data, close).txid)) ?? [];

/** Tells whether a mempool takes one closing transaction in the place of another (BIP 125, rules 3 and 4). */
export const replaces = (next: BuiltClosing, old: BuiltClosing): boolean =>
  isRelayed(next) && (!isRelayed(old) || next.feeSatoshis >= old.feeSatoshis + relayFeeOf(next));

/** Tells whether no mempool takes a close at this height. This node must sign such a close if its peer pays for it. */
export const isStuck = (data: ChannelData, close: SignedClose, height: number): boolean =>
  close.terms.locktime > height || !isRelayed(simpleClosing(data, close));

/** Returns the close that a mempool keeps if it gets the signed ones in their order. Any other may confirm as well. */
export function leadingClose(data: ChannelData): SignedClose | undefined {
  const [first, ...later] = data.simpleClose?.signed ?? [];
  return (
    first &&
    later.reduce((old, next) => (replaces(simpleClosing(data, next), simpleClosing(data, old)) ? next : old), first)
  );
}

/**
 * Returns the terms of a close that one side pays for at this feerate, or undefined if its balance is too small. The
 * opener then gives what it has, since it would also pay for a commitment. The side with the greater balance must keep
 * its output (BOLT 2, "Closing Negotiation: closing_complete and closing_sig").
 */
export function termsAt(data: ChannelData, closer: Side, feeratePerKw: number): CloseTerms | undefined {
  const local = { msat: data.toLocalMsat, script: data.localShutdownScript };
  // Before the peer has named its script, ours stands for it in an estimate.
  const remote = { msat: data.toRemoteMsat, script: data.remoteShutdownScript ?? local.script };
  const [payer, other] = closer === 'local' ? [local, remote] : [remote, local];
  const paid = [payer, other].filter(({ msat, script }) => toSatFloor(msat) >= dustThreshold(script));
  const feeSat = closingFee(
    Math.max(feeratePerKw, FLOOR_FEERATE_PER_KW),
    paid.map(({ script }) => script),
  );
  const mostSat = toSatFloor(payer.msat) - (payer.msat < other.msat ? 0n : dustThreshold(payer.script));
  const isOpener = data.isOpener === (closer === 'local');
  if (mostSat <= 0n || (feeSat > mostSat && !isOpener)) return undefined;
  return {
    closer,
    closerScriptpubkey: payer.script,
    closeeScriptpubkey: other.script,
    feeSatoshis: minOf(feeSat, mostSat),
    // A locktime of 0 holds whatever height the peer's chain has, and through every reorg.
    locktime: 0,
  };
}

/**
 * Returns the variants that our `closing_complete` signs, the one that the peer is expected to choose first (BOLT 2,
 * "Closing Negotiation: closing_complete and closing_sig").
 */
export function offeredVariants(data: ChannelData, terms: CloseTerms): readonly [ClosingVariant, ...ClosingVariant[]] {
  const { closer, closee } = simpleOutputs({ localMsat: data.toLocalMsat, remoteMsat: data.toRemoteMsat }, terms);
  if (data.toLocalMsat < data.toRemoteMsat) return [isDust(closer) ? 'closeeOutputOnly' : 'closerAndCloseeOutputs'];
  return isDust(closee) ? ['closerOutputOnly'] : ['closerAndCloseeOutputs', 'closerOutputOnly'];
}

/** Builds the transaction that our `closing_complete` with these terms is expected to bring. */
export const expectedClosing = (data: ChannelData, terms: CloseTerms): BuiltClosing =>
  simpleClosing(data, { terms, variant: offeredVariants(data, terms)[0] });

/**
 * Returns the terms of our next `closing_complete` at this feerate. Returns undefined if we cannot pay for it, or if it
 * would not replace our last close.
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
