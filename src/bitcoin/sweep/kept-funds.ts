/**
 * Computes how much a channel's transactions must leave in the wallet, so that other channels can still pay to enforce
 * their HTLCs on chain.
 */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { FEERATE_MULTIPLE, type ChannelShare, type Enforcement, type HeldSat } from './enforcement.ts';

export interface KeptFunds {
  /** The channel's own share of the wallet's fee reserve. Undefined if the channel has no HTLCs at stake. */
  readonly share: ChannelShare | undefined;
  /**
   * The wallet funds reserved for other backed channels. A channel is "backed" if the wallet can pay for the channel's
   * worst-case force close. The sum includes a backed channel in either of two cases:
   * - `enforcement` ranks the backed channel above the channel whose transaction we are funding.
   * - The backed channel has `isRequired` set: if it lost its backing, the node would exceed its limit on unbacked
   *   HTLCs.
   */
  readonly backedSat: Sat;
  /**
   * The wallet funds reserved for channels that have more at stake than this channel. If a transaction of this channel
   * pays a fee above `share.baseSat`, it must leave this amount in the wallet.
   *
   * A channel is included even if the wallet cannot currently afford that channel's worst-case fees. The wallet may be
   * able to afford them again once our pending transactions confirm and return their change.
   */
  readonly largerSat: Sat;
  /** The sum of all other channels' shares of the wallet's fee reserve. */
  readonly allSat: Sat;
  /**
   * The funds reserved for other zero-fee channels. The wallet must keep each of these amounts available in a single
   * UTXO.
   */
  readonly singlesSat: readonly Sat[];
  /**
   * For a channel with a share, the number of UTXOs that counted when its HTLCs were accepted. With fewer, an idle
   * zero-fee channel would keep the sweeper from spending what backs them.
   */
  readonly maxInputs?: number | undefined;
}

/**
 * Returns the funds that a transaction of the channel `channelIndex` must leave in the wallet. Omit `channelIndex` for
 * an ordinary wallet transaction.
 */
export function keptFunds(
  all: (Pick<Enforcement, 'shares'> & Partial<Pick<Enforcement, 'maxInputs'>>) | undefined,
  channelIndex: number = -1,
  heldSat?: HeldSat,
): KeptFunds {
  const share = all?.shares.get(channelIndex);
  // Each channel's share of the wallet's fee reserve includes a safety margin: the share is computed at
  // `FEERATE_MULTIPLE` times the estimated feerate. If feerates rise, the wallet may no longer cover this channel's
  // share, even though the share is mandatory (`isRequired`). This channel may then spend the other channels' safety
  // margins, but must leave those channels enough to pay the estimated feerate.
  const margin = share?.isRequired && !share.isBacked ? BigInt(FEERATE_MULTIPLE) : 1n;
  const kept = { share, backedSat: 0n, largerSat: 0n, allSat: 0n, singlesSat: [] as Sat[] };
  let isEarlier = share !== undefined;
  for (const [index, other] of all?.shares ?? []) {
    if (index === channelIndex) {
      isEarlier = false;
      continue;
    }
    const lackingSat = (sat: Sat): Sat => maxOf(sat - (heldSat?.get(index) ?? 0n), 0n);
    if (other.isBacked && (isEarlier || (other.isRequired && share !== undefined)))
      kept.backedSat += lackingSat((other.baseSat + other.worstPaddingSat) / margin);
    if (other.isRequired && isEarlier) kept.largerSat += lackingSat(other.neededSat / margin);
    if (other.isBacked && lackingSat(other.singleSat / margin) > 0n) kept.singlesSat.push(other.singleSat / margin);
    kept.allSat += lackingSat(other.neededSat);
  }
  return share === undefined ? kept : { ...kept, maxInputs: all?.maxInputs };
}
