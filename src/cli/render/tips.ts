import { formatMsat } from '../../common/amounts.ts';
import { cut, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

const NODE_WIDTH = 20;
const SUBJECT_WIDTH = 30;

export function renderTips({ tips }: Output<'tips'>): string {
  const rows = tips.map(({ nodeId, alias, owedMsat, inFlightMsat, podcast, episode, message, nextAt, problem }) => [
    cut(alias ?? nodeId, NODE_WIDTH),
    formatMsat(owedMsat),
    formatMsat(inFlightMsat),
    time(nextAt),
    cut(message ?? [podcast, episode].filter(Boolean).join(': '), SUBJECT_WIDTH),
    problem ?? '',
  ]);
  return table(['NODE', 'AMOUNT', 'IN FLIGHT', 'NEXT', 'FOR', 'PROBLEM'], rows, 'No tips wait to be sent.');
}
