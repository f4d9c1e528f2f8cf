/** Renders a payment's way through the channels of a node, for people. */
import { sequenceOf } from '../../api/sequence/sequence.ts';
import { isMessage } from '../../api/sequence/trace.ts';
import { gapWords, OUTCOME_WORDS, PARTLY_SEARCHED, rowWords } from '../../api/sequence/words.ts';
import { formatMsat } from '../../common/amounts.ts';
import { localTimeToMs } from '../../common/local-time.ts';
import { paragraph, section, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

export function renderSequence({ paymentHash, nodeId, aliases, traces, isSearchWhole }: Output<'sequence'>): string {
  const nameOf = (id: string): string => aliases[id] ?? id.slice(0, 12);
  const { htlcs, rows, gaps } = sequenceOf(traces, new Set([nodeId]));
  const missing = [...gapWords(gaps, { nameOf }), ...(isSearchWhole ? [] : [PARTLY_SEARCHED])];
  const lacks = missing.length === 0 ? [] : [section('what is missing', paragraph(missing.join('\n')))];
  if (htlcs.length + rows.length === 0)
    return [`No journal of this node has an HTLC with the payment hash ${paymentHash}.`, ...lacks].join('\n\n');
  const hops = htlcs.map(({ channel, htlcId, offererId, receiverId, amountMsat, outcome }) => [
    channel.name,
    htlcId,
    nameOf(offererId),
    nameOf(receiverId),
    formatMsat(amountMsat),
    OUTCOME_WORDS[outcome],
  ]);
  const steps = rows.map((row) => [
    localTimeToMs(row.step.timeMs),
    row.channel.name,
    row.step.sequence,
    isMessage(row.step) ? row.step.kind : undefined,
    rowWords(row, { nameOf, formatMsat }),
  ]);
  return [
    table(['CHANNEL', 'HTLC', 'FROM', 'TO', 'AMOUNT', 'OUTCOME'], hops, 'No HTLC.'),
    table(['TIME', 'CHANNEL', 'ENTRY', 'MESSAGE', 'WHAT'], steps, 'No message.'),
    ...lacks,
  ].join('\n\n');
}
