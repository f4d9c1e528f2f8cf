/** Chooses the amount to claim (LUD-03, step 4). A failed payment may use a link up, so it must be one that can arrive. */
import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { obstacleNotes } from '../../../api/answers/inbound-warning.ts';
import { roundedDown } from '../../../api/answers/payments/receive-api.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { InboundSlot, Obstacle } from '../../../lightning/slots.ts';
import type { WithdrawTerms } from './withdraw-terms.ts';

export interface ClaimWish {
  readonly host: string;
  readonly amountMsat: Msat | undefined;
  readonly caller: Token | undefined;
}

export async function amountToClaim(
  inbound: Pick<InboundSlot, 'receivable' | 'obstacleTo'>,
  { minMsat, maxMsat, keepsRest }: WithdrawTerms,
  { host, amountMsat, caller }: ClaimWish,
): Promise<Msat> {
  // LUD-03, "Zero balance".
  if (maxMsat < minMsat) throw new ApiError('refused', 'claim_empty', `${host} has nothing to pay for this link`);
  const wantedMsat = amountMsat ?? maxMsat;
  if (wantedMsat < minMsat || wantedMsat > maxMsat) {
    const range = `${minMsat === maxMsat ? 'exactly' : `${formatMsat(minMsat)} to`} ${formatMsat(maxMsat)}`;
    throw new ApiError('refused', 'claim_out_of_range', `${host} pays ${range} for this link`, {
      details: { minMsat: String(minMsat), maxMsat: String(maxMsat) },
      hint: minMsat === maxMsat ? 'leave out --amount' : 'choose an amount in that range, or leave out --amount',
    });
  }
  const obstacle = inbound.obstacleTo(wantedMsat);
  if (obstacle === undefined || obstacle.kind === 'possible') return wantedMsat;

  const { channels, purchase } = await inbound.receivable();
  const ranges = [channels, purchase]
    .filter((range) => typeof range === 'object')
    .map((range) => ({ minMsat: maxOf(range.minMsat, minMsat), maxMsat: minOf(range.maxMsat, wantedMsat) }))
    .filter((range) => range.minMsat <= range.maxMsat);
  if (ranges.some((range) => range.maxMsat === wantedMsat)) return wantedMsat;
  if (amountMsat !== undefined || ranges.length === 0) throw unreceivable(wantedMsat, obstacle, caller);
  const partMsat = ranges.map((range) => maxOf(range.minMsat, roundedDown(range.maxMsat))).reduce(maxOf);
  if (keepsRest) return partMsat;
  const message =
    `the link offers ${formatMsat(maxMsat)}, but this node can receive only ${formatMsat(partMsat)} now. Nothing ` +
    'was claimed, since the link may work only once, and the rest would then be lost';
  throw new ApiError('refused', 'claim_partial', message, {
    details: { offeredMsat: String(maxMsat), partMsat: String(partMsat) },
    hint: `get inbound liquidity first, or take the part with --amount ${Number(partMsat) / 1_000}`,
  });
}

export function unreceivable(amountMsat: Msat, obstacle: Obstacle, caller: Token | undefined): ApiError {
  const { inboundWarning } = obstacleNotes(obstacle, caller, `claim of ${formatMsat(amountMsat)}`);
  return new ApiError('refused', 'claim_unreceivable', `the link is unused: ${inboundWarning}`);
}
