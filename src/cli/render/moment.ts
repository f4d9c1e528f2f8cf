/** Renders a channel as it was at a moment of its journal, for people. */
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { localTimeToMs } from '../../common/local-time.ts';
import { lifecycleText, renderChanges, renderState } from '../../common/state-text.ts';
import { list, section, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { renderCommitments, renderHtlcs } from './channels.ts';
import { renderClosingTree, renderWhy } from './closing.ts';
import { renderDecoded } from './decoded.ts';

type Moment = Output<'moment'>;

export function renderMoment(moment: Moment): string {
  const { event, sent, commitments, splice, spliceCommitments, htlcs, outputs, why, closingTree } = moment;
  const parts = [
    list({
      entry: `${moment.sequence} of ${moment.first} to ${moment.total - 1}`,
      channel: moment.channelId,
      'short channel id': moment.shortChannelId,
      time: localTimeToMs(moment.timeMs),
      height: moment.blockHeight,
      story: moment.story,
      'new states': renderChanges(moment.transitions, moment.htlcChanges),
      state: lifecycleText(moment.state),
      statechart: renderState(moment.stateValue),
      error: moment.error,
      pending: moment.pending?.text,
      splice: splice && `${splice.txid} to ${formatSat(splice.capacitySat)}, ${splice.state}`,
      local: formatMsat(moment.localMsat),
      remote: formatMsat(moment.remoteMsat),
      hash: moment.hash,
    }),
    section(
      event.bolt === undefined ? event.name : `the peer's message ${event.name} (${event.bolt})`,
      renderDecoded(event),
    ),
    ...sent.map((message) => section(`sent with it: ${message.name}`, renderDecoded(message))),
    ...(why === undefined ? [] : [section('why', renderWhy(why))]),
    ...(closingTree === undefined ? [] : [section('transactions', renderClosingTree(closingTree))]),
    section('HTLCs', renderHtlcs(htlcs)),
    ...(commitments === undefined ? [] : renderCommitments(commitments)),
    ...(spliceCommitments ? [section('on the splice', renderCommitments(spliceCommitments).join('\n\n'))] : []),
  ];
  if (outputs.length > 0) {
    const rows = outputs.map(({ outpoint, amountSat, what, chart, state }) => [
      outpoint,
      formatSat(amountSat),
      what,
      chart,
      state,
    ]);
    parts.push(section('outputs on chain', table(['OUTPUT', 'AMOUNT', 'WHAT', 'STATECHART', 'STATE'], rows, 'none')));
  }
  return parts.join('\n\n');
}
