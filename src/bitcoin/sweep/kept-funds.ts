/** Computes the funds that one channel's transactions must leave in the wallet for the HTLCs of other channels. */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { FEERATE_MULTIPLE, type ChannelShare, type Enforcement, type HeldSat } from './enforcement.ts';

export interface KeptFunds {
  /** The channel's own share, if it has HTLCs at stake. */
  readonly share: ChannelShare | undefined;
  /** The reserve of the backed channels that either rank before this channel or are required to be backed. */
  readonly backedSat: Sat;
  /**
   * The reserve of the channels with more at stake, which this channel must leave if it pays more than its base fees.
   * It includes unbacked channels, which may be unbacked only because our unconfirmed transactions tie up UTXOs.
   */
  readonly largerSat: Sat;
  /** All other channels together need this much. */
  readonly allSat: Sat;
  /** The backed channels need these amounts in single UTXOs. */
  readonly singlesSat: readonly Sat[];
}

/** Without a channel, the result is for a transaction of the wallet. */
export function keptFunds(
  all: Pick<Enforcement, 'shares'> | undefined,
  channelIndex: number = -1,
  heldSat?: HeldSat,
): KeptFunds {
  const share = all?.shares.get(channelIndex);
  // If rising feerates have cost this channel its backing, it may use the safety margin of the other channels. It must
  // still leave their fees at the estimated feerate.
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
