import { msatOf } from '../../../../common/short-amounts.ts';
import { partId } from '../../../../devnet/cluster/dashboard-route.ts';
import { stateTitle } from '../../../statechart/titles.ts';
import { Sat } from '../../ui/amount.tsx';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import type { StoryLinks } from '../../ui/chart/story-links.ts';
import { Id } from '../../ui/id.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { SequenceLink } from '../../ui/sequence-link.tsx';
import type { Shown } from './shown.ts';

type Htlc = Shown['htlcs'][number];

/** The table shows at most this many HTLCs, since a channel may have hundreds. */
const MAX_ROWS = 100;

/** Shows the chart that all HTLCs share, with each of them as a token on its state. */
export function HtlcChart({ htlcs, story }: { readonly htlcs: readonly Htlc[]; readonly story?: StoryLinks }) {
  const tokens = htlcs.map(({ direction, htlcId, state }) => ({
    key: `${direction} ${htlcId}`,
    label: `#${htlcId}`,
    value: state,
  }));
  return (
    <ChartView
      name="htlc"
      compact
      isFitted
      {...{ tokens, story }}
      title={`HTLCs in flight: ${htlcs.length}`}
      label="Statechart of the HTLCs"
    />
  );
}

export function Htlcs({ htlcs, withChart }: { readonly htlcs: readonly Htlc[]; readonly withChart: boolean }) {
  const shown = htlcs.slice(0, MAX_ROWS);
  return (
    <Panel title="HTLCs" id={partId('htlcs')} aside={<span class="muted">{htlcs.length} in flight</span>}>
      {withChart && htlcs.length > 0 && <HtlcChart htlcs={htlcs} />}
      {htlcs.length === 0 ? (
        <p class="muted">None in flight.</p>
      ) : (
        <Table
          label="HTLCs"
          head={[
            'HTLC',
            { number: 'Amount' },
            'Payment hash',
            { number: 'Expires' },
            'State',
            'In our commitment',
            "In the peer's",
          ]}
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
                <td title={state}>{stateTitle(`htlc.${state}`)}</td>
                <td>{inLocalCommitment ? 'yes' : 'no'}</td>
                <td>{inRemoteCommitment ? 'yes' : 'no'}</td>
              </tr>
            );
          })}
        </Table>
      )}
      {htlcs.length > MAX_ROWS && <p class="muted">… and {htlcs.length - MAX_ROWS} more.</p>}
    </Panel>
  );
}
