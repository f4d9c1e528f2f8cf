import { msatOf } from '../../../../common/short-amounts.ts';
import { partId } from '../../../../devnet/cluster/dashboard-route.ts';
import { Sat } from '../../ui/amount.tsx';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Id } from '../../ui/id.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { SequenceLink } from '../../ui/sequence-link.tsx';
import type { Shown } from './shown.ts';

type Htlc = Shown['htlcs'][number];

/** The table shows at most this many HTLCs, since a channel may have hundreds. */
const MOST_ROWS = 100;

/** Shows the chart that all HTLCs share, with each of them as a token on its state. */
export function HtlcChart({ htlcs }: { readonly htlcs: readonly Htlc[] }) {
  const tokens = htlcs.map(({ direction, htlcId, state }) => ({
    key: `${direction} ${htlcId}`,
    label: `#${htlcId}`,
    value: state,
  }));
  return <ChartView name="htlc" compact tokens={tokens} label="Statechart of the HTLCs" />;
}

export function Htlcs({ htlcs, withChart }: { readonly htlcs: readonly Htlc[]; readonly withChart: boolean }) {
  const shown = htlcs.slice(0, MOST_ROWS);
  return (
    <Panel title="HTLCs" id={partId('htlcs')} aside={<span class="muted">{htlcs.length} in flight</span>}>
      {withChart && htlcs.length > 0 && <HtlcChart htlcs={htlcs} />}
      {htlcs.length === 0 ? (
        <p class="muted">None in flight.</p>
      ) : (
        <Table
          label="HTLCs"
          head={['HTLC', { number: 'Amount' }, 'Payment hash', { number: 'Expires' }, 'State', 'In ours', 'In theirs']}
        >
          {shown.map((htlc) => {
            const {
              direction,
              htlcId,
              amountMsat,
              paymentHash,
              cltvExpiry,
              state,
              inLocalCommitment,
              inRemoteCommitment,
            } = htlc;
            const key = `${direction} ${htlcId}`;
            return (
              <tr key={key}>
                <th scope="row">
                  {direction === 'offered' ? '→' : '←'} {key}
                </th>
                <td class="number">
                  <Sat msat={msatOf(amountMsat)} />
                </td>
                <td>
                  <Id of={paymentHash} what="payment hash" /> <SequenceLink paymentHash={paymentHash} />
                </td>
                <td class="number">{cltvExpiry}</td>
                <td class="mono">{state}</td>
                <td>{inLocalCommitment ? 'yes' : 'no'}</td>
                <td>{inRemoteCommitment ? 'yes' : 'no'}</td>
              </tr>
            );
          })}
        </Table>
      )}
      {htlcs.length > MOST_ROWS && <p class="muted">… and {htlcs.length - MOST_ROWS} more.</p>}
    </Panel>
  );
}
