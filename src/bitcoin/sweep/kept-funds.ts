/** Says what the transactions of one channel must leave in the wallet for the HTLCs of the others. */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { FEERATE_MULTIPLE, type ChannelShare, type Enforcement, type HeldSat } from './enforcement.ts';

export interface KeptFunds {
  /** The channel's own share, if it has HTLCs at stake. */
  readonly share: ChannelShare | undefined;
  /** This much is for the backed channels that come first or must be backed. */
  readonly backedSat: Sat;
  /**
   * Beyond its base fees, the channel must leave this much to those with more at stake. They may have lost their backing
   * only because our unconfirmed transactions hold UTXOs.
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
  // Such a channel was backed until feerates rose. It leaves to the others what they need at the estimate, without a margin.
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
