/** Computes the funds that one channel's transactions must leave in the wallet for the HTLCs of other channels. */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { FEERATE_MULTIPLE, type ChannelShare, type Enforcement, type HeldSat } from './enforcement.ts';

export interface KeptFunds {
  /** The channel's own share, if it has HTLCs at stake. */
  readonly share: ChannelShare | undefined;
  /** The reserve of the backed channels that either rank before this channel or are required to be backed. */
  readonly backedSat: Sat;
  /**
   * The reserve of the channels that have more at stake. If this channel pays more than its base fees, it must leave
   * this amount in the wallet. Unbacked channels count too, since they may be unbacked only while our unconfirmed
   * transactions tie up UTXOs.
   */
  readonly largerSat: Sat;
  /** All other channels together need this much. */
  readonly allSat: Sat;
  /** The backed channels need these amounts in single UTXOs. */
  readonly singlesSat: readonly Sat[];
}

/** If `channelIndex` is omitted, returns the funds that an ordinary wallet transaction must leave. */
export function keptFunds(
  all: Pick<Enforcement, 'shares'> | undefined,
  channelIndex: number = -1,
  heldSat?: HeldSat,
): KeptFunds {
  const share = all?.shares.get(channelIndex);
  // Rising feerates may have left this channel unbacked. It may then use the safety margin in the other channels'
  // reserves, but must leave enough to pay their fees at the estimated feerate.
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
