import { uniqueIdsOf } from '../../../../../machines/channel/announcement/short-ids.ts';
/** Checks where the money of circular payments has arrived. */
import { channelIdOf } from '../../../../../machines/channel/context.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import type { Mesh } from '../mesh.ts';
import { ALL, allEnds, type ChannelEnd, type Channels } from './channels.ts';
import { paymentsOf } from './payments.ts';

/** A step notes in this label what it has asked for, since a finished payment does not keep its constraints. */
export const labelOfRebalance = (fromChannelId: string, toChannelId: string, paymentHash: string): string =>
  `${fromChannelId} ${toChannelId} ${paymentHash.slice(0, 16)}`;

/** The invoice was paid over the channels that the payment reports, and those are the ones that were asked for. */
export function circleFaults(mesh: Mesh, channels: Channels): string[] {
  const circles = paymentsOf(mesh).filter(({ payer, payment }) => payment.payee === payer.nodeId);
  return circles.flatMap(({ payer, payment: { paymentHash, status, attempts, label } }) => {
    if (status !== 'succeeded' || channels.orphans.length > 0) return [];
    const hash = hexOf(paymentHash);
    const ends = allEnds(channels).filter(({ node }) => node === payer);
    const hops = attempts.filter((attempt) => attempt.status === 'succeeded').map(({ route }) => route.hops);
    const idsOf = (isWanted: (end: ChannelEnd) => boolean): string =>
      ends.flatMap((end) => (isWanted(end) ? hexOf(channelIdOf(end.snapshot.data)) : [])).join();
    const reportedAt = (place: number): string =>
      idsOf(({ snapshot }) =>
        hops.some((each) => uniqueIdsOf(snapshot.data).includes(each.at(place)?.shortChannelId ?? 0n)),
      );
    const arrived = idsOf(({ index }) =>
      payer.node.payments
        .listInvoices({ ...ALL, channelIndex: index })
        .invoices.some((each) => hexOf(each.paymentHash) === hash),
    );
    const name = `${payer.name}'s circular payment ${hash.slice(0, 8)}`;
    if (arrived !== reportedAt(-1)) return `${name} arrived over ${arrived}, and reports ${reportedAt(-1)}`;
    const done = labelOfRebalance(reportedAt(0), arrived, hash);
    return label?.endsWith(hash.slice(0, 16)) === true && label !== done
      ? `${name} was to be ${label}, and was ${done}`
      : [];
  });
}
