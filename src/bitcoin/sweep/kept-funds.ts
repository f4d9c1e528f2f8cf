/** Computes the funds that one channel's transactions must leave in the wallet for the HTLCs of other channels. */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { FEERATE_MULTIPLE, type ChannelShare, type Enforcement, type HeldSat } from './enforcement.ts';

export interface KeptFunds {
  /** This channel's own share of the wallet. Undefined if the channel has no HTLCs at stake. */
  readonly share: ChannelShare | undefined;
  /**
   * The funds reserved for other backed channels. A channel is "backed" if the wallet can pay for its worst-case force
   * close: see `enforcement`. A backed channel is counted here if it ranks before this channel, or if its share has
   * `isRequired` set.
   */
  readonly backedSat: Sat;
  /**
   * The funds reserved for the channels with more at stake than this channel. A transaction of this channel must leave
   * this amount in the wallet if its fee exceeds `share.baseSat`.
   *
   * The amount includes channels whose worst case the wallet cannot pay for at present. That shortfall may end when our
   * pending transactions confirm and their change becomes available.
   */
  readonly largerSat: Sat;
  /** The total reserve that all other channels need. */
  readonly allSat: Sat;
  /** The reserves of other channels that cannot be spread over several UTXOs. Each amount must remain in one UTXO. */
  readonly singlesSat: readonly Sat[];
}

/**
 * Returns the funds that a transaction of the channel `channelIndex` must leave in the wallet. Omit `channelIndex` for
 * an ordinary wallet transaction.
 */
export function keptFunds(
  all: Pick<Enforcement, 'shares'> | undefined,
  channelIndex: number = -1,
  heldSat?: HeldSat,
): KeptFunds {
  const share = all?.shares.get(channelIndex);
  // Reserves are computed at a multiple of the estimated feerate, as a safety margin. If feerates rise, the wallet may
  // no longer cover this channel's required reserve. In that case this channel may spend the safety margin of the other
  // channels. It must still leave them enough to pay the estimated feerate.
  const margin = share?.isRequired && !share.fits ? BigInt(FEERATE_MULTIPLE) : 1n;
  const kept = { share, backedSat: 0n, largerSat: 0n, allSat: 0n, singlesSat: [] as Sat[] };
  let isEarlier = share !== undefined;
  for (const [index, other] of all?.shares ?? []) {
    if (index === channelIndex) {
      isEarlier = false;
      continue;
    }
    const lackingSat = (sat: Sat): Sat => maxOf(sat - (heldSat?.get(index) ?? 0n), 0n);
    if (other.fits && (isEarlier || (other.isRequired && share !== undefined)))
      kept.backedSat += lackingSat((other.baseSat + other.worstPaddingSat) / margin);
    if (other.isRequired && isEarlier) kept.largerSat += lackingSat(other.neededSat / margin);
    if (other.fits && lackingSat(other.singleSat / margin) > 0n) kept.singlesSat.push(other.singleSat / margin);
    kept.allSat += lackingSat(other.neededSat);
  }
  return kept;
}
