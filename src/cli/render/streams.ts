import { formatMsat, formatSat } from '../../common/amounts.ts';
import { cut, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

const PEER_WIDTH = 40;
/** The first digits of the outpoint. They are enough for `runnel stream`. */
const SHOWN_DIGITS = 16;

/** Renders stream channels. Strangers choose the names of servers, so long ones are cut. */
export function renderStreams({ streams }: Output<'streams'>): string {
  const rows = streams.map((stream) => [
    stream.channel.slice(0, SHOWN_DIGITS),
    stream.role === 'payer' ? 'pays' : 'is paid',
    cut(stream.peer ?? '', PEER_WIDTH),
    stream.state,
    formatSat(stream.capacitySat),
    formatMsat(stream.paidMsat),
    formatMsat(stream.leftMsat),
    stream.expiryHeight,
  ]);
  const none = 'No stream channels. A program opens one when it pays the same server often.';
  return table(['CHANNEL', 'THIS NODE', 'PEER', 'STATE', 'CAPACITY', 'PAID', 'LEFT', 'EXPIRES AT BLOCK'], rows, none);
}

export const renderStreamPayment = ({ amountMsat, totalMsat, leftMsat }: Output<'paystream'>): string =>
  `paid ${formatMsat(amountMsat)}; ${formatMsat(totalMsat)} in total, ${formatMsat(leftMsat)} left`;
