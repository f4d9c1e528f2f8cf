import type { Msat } from '../../../protocols/units.ts';
import { isTrimmed } from '../../commitment/fees.ts';
import { stageOf, type Side } from '../../htlc/htlc-states.ts';
import type { HtlcTable } from '../../htlc/htlc-table.ts';
import type { HtlcDetails } from '../../htlc/htlc.machine.ts';
import { feerateOf, htlcSums } from '../commitments/balances.ts';
import type { NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';

/**
 * Returns whether `received` is a dust HTLC that pushes the total dust in either commitment above `maxMsat`
 * (BOLT 2, "Bounding exposure to trimmed in-flight HTLCs: max_dust_htlc_exposure_msat"). The total excludes incoming
 * HTLCs that arrived after `received`.
 */
export function exceedsDustExposure(
  channel: NegotiatedChannel,
  htlcs: HtlcTable,
  received: Pick<HtlcDetails, 'id' | 'amountMsat'>,
  maxMsat: Msat,
): boolean {
  return (['local', 'remote'] as const).some((side) => {
    // Fast path: if the total dust is within the limit, as it nearly always is, skip the loop over the HTLCs.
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

/** Returns a function that tests whether an HTLC is trimmed as dust in the latest commitment of `side`. */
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
