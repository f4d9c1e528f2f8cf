/**
 * Decides whether the node may take on HTLCs, given what its wallet could enforce. The decision is a pure function of
 * the HTLCs in flight, the wallet's UTXOs and the settings. `enforcement` states the rule for the whole node, and this
 * module adds each peer's share (docs/operating/jamming.md).
 */
import { maxOf, sumOf, toSatCeil, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { enforcement, type Enforcement, type EnforcementTerms } from '../../bitcoin/sweep/enforcement.ts';
import type { PeerStake } from './htlcs-at-stake.ts';

export interface BackingTerms extends Omit<EnforcementTerms, 'htlcs' | 'keptSat'> {
  /** The percentage that a peer may use of the fee reserve, and of the unbacked limit, that other peers leave free. */
  readonly sharePercent: (peer: NodeId | undefined) => number;
}

/** One forward, or all parts of one payment to us. Only an `invoice` payment was requested by the node's owner. */
export interface Candidate {
  readonly htlcs: readonly PeerStake[];
  readonly purpose: 'forward' | 'invoice' | 'spontaneous';
}

/** Says why a candidate does not fit. With `needed`, the whole wallet is too small. Without it, the peer's share is. */
export interface Shortage {
  readonly needed?: Pick<Enforcement, 'neededSat' | 'singlesSat'> & { readonly unbackedSat?: Sat };
}

const totalMsat = (htlcs: readonly { readonly amountMsat: Msat }[]): Msat =>
  sumOf(htlcs.map(({ amountMsat }) => amountMsat));

/**
 * Returns true if all these HTLCs would pass `shortage` in any order and from any peer. This is much faster, and also
 * holds if an entry stands for all HTLCs of a channel.
 */
export function fitsAnyShare(terms: BackingTerms, htlcs: EnforcementTerms['htlcs'], hasForward: boolean): boolean {
  const percent = BigInt(terms.sharePercent(undefined));
  if (!hasForward && totalMsat(htlcs) * 100n <= terms.maxUnbackedMsat * percent) return true;
  const { availableSat, worstSat, unbackedMsat } = enforcement({ ...terms, htlcs });
  return unbackedMsat === 0n && worstSat * 100n <= availableSat * percent;
}

/** Returns undefined if the node may add the candidate to the HTLCs in flight. */
export function shortage(
  terms: BackingTerms,
  inFlight: readonly PeerStake[],
  candidate: Candidate,
): Shortage | undefined {
  const { htlcs: added, purpose } = candidate;
  const channels = added.flatMap((each) => each.channels);
  const htlcs = [...inFlight, ...added];
  // A forward puts our own funds at risk even if both peers are honest, since one of them may go offline. So even an
  // unbacked forward needs the fees for force closing its channels without padding.
  const unpaddedSat = ({ shares }: Enforcement): Sat =>
    purpose === 'forward' ? sumOf(channels.map((each) => shares.get(each.channelIndex)?.unpaddedSat ?? 0n)) : 0n;
  const fits = (result: Enforcement): boolean => result.isCovered && unpaddedSat(result) <= result.availableSat;
  const whole = enforcement({ ...terms, htlcs });
  if (!fits(whole)) {
    const { neededSat, singlesSat, isCovered } = whole;
    return { needed: { neededSat, singlesSat, ...(!isCovered && { unbackedSat: toSatCeil(totalMsat(htlcs)) }) } };
  }
  // The peers of an MPP set have one share together, so that a tiny part from another peer gains nothing.
  const peers = new Set(added.map(({ peer }) => peer));
  const others = inFlight.filter(({ peer }) => !peers.has(peer));
  const isFirst = others.length === inFlight.length;
  const keptPercent = BigInt(100 - Math.min(...[...peers].map((peer) => terms.sharePercent(peer))));
  // One payment may use the whole wallet, which could otherwise back nothing while it is small. It may also use the
  // whole unbacked limit if the owner has asked for that payment.
  if (keptPercent === 0n || (isFirst && purpose === 'invoice')) return undefined;
  const kept = (free: bigint): bigint => (maxOf(free, 0n) * keptPercent) / 100n;
  const own = htlcs.filter(({ peer }) => peers.has(peer)).sort((a, b) => Number(b.amountMsat - a.amountMsat));
  const { availableSat, neededSat, unbackedMsat } = enforcement({ ...terms, htlcs: others });
  const keptSat = isFirst
    ? 0n
    : kept(availableSat - neededSat - enforcement({ ...terms, htlcs: own.slice(0, 1) }).worstSat);
  const shared = enforcement({ ...terms, htlcs, keptSat });
  const maxUnbackedMsat = terms.maxUnbackedMsat - kept(terms.maxUnbackedMsat - unbackedMsat);
  return fits(shared) && shared.unbackedMsat <= maxUnbackedMsat ? undefined : {};
}
