import { sumOf, type Msat } from '../../../../../protocols/units.ts';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';

/** Says where a node's money is. No satoshi is in two of these parts, and an unconfirmed deposit is in none. */
export function balanceParts(overview: Output<'overview'>): (readonly [where: string, amountMsat: Msat])[] {
  const { localMsat, onchain, pending } = overview;
  const waiting = [
    satToMsat(onchain.unconfirmedSat) - satToMsat(onchain.unconfirmedDepositsSat),
    satToMsat(onchain.immatureSat),
    satToMsat(onchain.reservedSat),
    msatOf(pending.openingMsat),
    msatOf(pending.closingMsat),
  ];
  return [
    ['in channels', msatOf(localMsat)],
    ['on chain', satToMsat(onchain.confirmedSat)],
    ['pending', sumOf(waiting)],
  ];
}
