import type { NodeId } from '../../../../../protocols/units.ts';
import type { Sequence } from '../../../../api/sequence/sequence.ts';
import { gapWords } from '../../../../api/sequence/words.ts';
import { localTime } from '../../../../common/local-time.ts';
import { Sat } from '../../ui/amount.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { OutcomeBadge } from './outcome-badge.tsx';
import { SequenceRow, type Surroundings } from './sequence-row.tsx';
import './sequence.css';

interface Props extends Surroundings {
  readonly sequence: Sequence;
  /** Returns the text below a node's name. */
  readonly captionOf: (nodeId: NodeId) => string;
  /** Says what is missing beside the gaps of the sequence. */
  readonly notes: readonly string[];
}

/** Shows a payment as arrows between the lanes of its nodes. The dashboard and the viewer of audit files share it. */
export function SequenceView(props: Props) {
  const { sequence, nameOf, notes } = props;
  const { htlcs, rows, gaps } = sequence;
  const missing = [...gapWords(gaps, { nameOf }), ...notes];
  return (
    <div class="stack">
      {htlcs.length > 0 && <Htlcs {...props} />}
      {htlcs.length + rows.length === 0 && (
        <p class="panel">No journal here has an HTLC with this payment hash. Perhaps nobody has paid it yet.</p>
      )}
      {missing.length > 0 && (
        <Panel title="What is missing">
          <ul class="gaps wrap">
            {missing.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </Panel>
      )}
      {rows.length > 0 && <Diagram {...props} />}
    </div>
  );
}

function Htlcs({ sequence, nameOf }: Props) {
  return (
    <Panel title="Its HTLCs">
      <Table
        label="HTLCs of the payment"
        hasCards
        head={['Hop', { number: 'Amount' }, 'Outcome', 'Channel', { number: 'HTLC' }, { number: 'Expires at block' }]}
      >
        {sequence.htlcs.map(({ key, channel, offererId, receiverId, htlcId, amountMsat, cltvExpiry, outcome }) => (
          <tr key={`${channel.channelId} ${key}`}>
            <th scope="row">
              {nameOf(offererId)} → {nameOf(receiverId)}
            </th>
            <td class="number">
              <Sat msat={amountMsat} />
            </td>
            <td>
              <OutcomeBadge outcome={outcome} />
            </td>
            <td class="mono">{channel.name}</td>
            <td class="number">{String(htlcId)}</td>
            <td class="number">{cltvExpiry}</td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}

function Diagram({ sequence: { lanes, rows }, nameOf, captionOf, placeOf }: Props) {
  return (
    <Panel
      title="Its messages"
      class="sequence"
      aside={<span class="muted">from {localTime(rows[0]?.step.timeMs ?? 0)}, in causal order</span>}
    >
      <div class="sequence-head" style={{ '--lanes': lanes.length }}>
        <span class="sequence-when muted">In the journals</span>
        <ol class="lanes" aria-label="Nodes">
          {lanes.map((nodeId) => (
            <li key={nodeId}>
              <strong>{nameOf(nodeId)}</strong>
              <span class="muted">{captionOf(nodeId)}</span>
            </li>
          ))}
        </ol>
        <span class="sequence-state muted">Both commitments after this step, before fees</span>
      </div>
      <ol aria-label="Messages and events" style={{ '--lanes': lanes.length }}>
        {rows.map((row, index) => (
          <SequenceRow key={index} row={row} lanes={lanes} nameOf={nameOf} placeOf={placeOf} />
        ))}
      </ol>
    </Panel>
  );
}
