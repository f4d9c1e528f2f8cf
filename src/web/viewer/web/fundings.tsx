import { toMsat } from '../../../../protocols/units.ts';
import type { AuditedFunding } from '../../../features/audit/splice-record.ts';
import { Sat } from '../../dashboard/ui/amount.tsx';
import { Badge, type Tone } from '../../dashboard/ui/badge.tsx';
import { Id } from '../../dashboard/ui/id.tsx';
import { Panel, Table, type ColumnTitle } from '../../dashboard/ui/panel.tsx';

const TONES: Readonly<Record<AuditedFunding['status'], Tone>> = {
  former: 'idle',
  current: 'good',
  signing: 'warn',
  pending: 'busy',
  confirmed: 'busy',
};

const HEAD: readonly ColumnTitle[] = [
  'Made by',
  'Entry',
  'Output',
  'Short channel id',
  { number: 'We added' },
  { number: 'The peer added' },
  { number: 'Our fee' },
  { number: 'Capacity' },
  'Status',
];

/** Lists the fundings of a spliced channel. Each splice leads to the entry in which its transaction was complete. */
export function Fundings(props: {
  readonly fundings: readonly AuditedFunding[];
  readonly onEntry: (sequence: number) => void;
}) {
  const { fundings, onEntry } = props;
  return (
    <Panel title="Fundings">
      <div class="stack">
        <p class="muted">
          Each splice spends the funding before it. Amounts are in sat, and a negative one left the channel. Of several
          pending splices, only one can confirm.
        </p>
        <Table label="Table of fundings" head={HEAD}>
          {fundings.map(({ outpoint, sequence, ...funding }, place) => (
            <tr key={place}>
              <th scope="row">{place === 0 ? 'the opening' : 'a splice'}</th>
              <td>
                {sequence !== undefined && (
                  <button type="button" class="quiet" onClick={() => onEntry(sequence)}>
                    {sequence}
                  </button>
                )}
              </td>
              <td>
                <Id of={outpoint} what="funding output" />
              </td>
              <td>{funding.shortChannelId}</td>
              <Amount sat={funding.nodeContributionSat} />
              <Amount sat={funding.peerContributionSat} />
              <Amount sat={funding.nodeFeeSat} />
              <Amount sat={funding.capacitySat} />
              <td>
                <Badge tone={TONES[funding.status]}>{funding.status}</Badge>
              </td>
            </tr>
          ))}
        </Table>
      </div>
    </Panel>
  );
}

const Amount = ({ sat }: { readonly sat: string | undefined }) => (
  <td class="number">{sat !== undefined && <Sat msat={toMsat(BigInt(sat))} unit={false} />}</td>
);
