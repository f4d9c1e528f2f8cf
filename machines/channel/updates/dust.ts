import type { Msat } from '../../../protocols/units.ts';
import { isTrimmed } from '../../commitment/fees.ts';
import { stageOf, type Side } from '../../htlc/htlc-states.ts';
import type { HtlcTable } from '../../htlc/htlc-table.ts';
import type { HtlcDetails } from '../../htlc/htlc.machine.ts';
import { feerateOf, htlcSums } from '../commitments/balances.ts';
import type { NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';

/**
 * Returns whether a received HTLC is dust and takes the total dust of either commitment above `maxMsat`
 * (BOLT 2, "Bounding exposure to trimmed in-flight HTLCs: max_dust_htlc_exposure_msat"). HTLCs received after it are
 * not counted.
 */
export function exceedsDustExposure(
  channel: NegotiatedChannel,
  htlcs: HtlcTable,
  received: Pick<HtlcDetails, 'id' | 'amountMsat'>,
  maxMsat: Msat,
): boolean {
  return (['local', 'remote'] as const).some((side) => {
    // Fast path: the total dust is nearly always within the limit, so no HTLC needs to be examined.
    if ([...htlcSums(channel, htlcs, side)].reduce((sum, { dustMsat }) => sum + dustMsat, 0n) <= maxMsat) return false;
    const isDust = dustIn(channel, side);
    if (!isDust({ direction: 'received', amountMsat: received.amountMsat })) return false;
    let dustMsat = 0n;
    for (const { details, state } of htlcs.rows()) {
      const cameLater = details.direction === 'received' && details.id > received.id;
      if (!cameLater && stageOf(state, side) === 'in' && isDust(details)) dustMsat += details.amountMsat;
    }
    return dustMsat > maxMsat;
  });
}

/** Returns a test for HTLCs that have no output in a side's latest commitment. */
function dustIn(
  channel: NegotiatedChannel,
  side: Side,
): (htlc: Pick<HtlcDetails, 'direction' | 'amountMsat'>) => boolean {
  const feeratePerKw = feerateOf(channel, side, 'latest');
  const { dustLimitSatoshis } = channel[side];
  return ({ direction, amountMsat }) => {
    const seen = (direction === 'offered') === (side === 'local') ? 'offered' : 'received';
    return isTrimmed(formatOf(channel), feeratePerKw, dustLimitSatoshis, { direction: seen, amountMsat });
  };
}
