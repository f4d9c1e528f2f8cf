import { RISK_FEES_NOTE, RISK_LIMITS_NOTE, RISK_PART_NAMES } from '../../../../api/risk-parts.ts';
import { satToMsat } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { nameOr } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Table } from '../../ui/panel.tsx';

/** Says what the node can lose to its peers, and opens to show where that money is. */
export function Risk({ risk }: { readonly risk: NonNullable<Output<'overview'>['risk']> }) {
  const { totalSat, parts, countedSat = '0', limitSat = '0', peers = [] } = risk;
  return (
    <details class="panel risk">
      <summary>
        If all peers cheat now, you can lose at most <Sat msat={satToMsat(totalSat)} />, plus on-chain fees.
      </summary>
      <div class="grid">
        <Table label="Parts of the money at risk" head={['Part', { number: 'At risk, sat' }]}>
          {RISK_PART_NAMES.filter(([key]) => (parts?.[key] ?? '0') !== '0').map(([key, name]) => (
            <Row key={key} name={name} amountsSat={[parts?.[key] ?? '0']} />
          ))}
        </Table>
        <Table
          label="Money at risk with each peer"
          head={['Peer', { number: 'At risk, sat' }, { number: 'Counted, sat' }, { number: 'Limit, sat' }]}
        >
          {peers.map((peer) => (
            <Row
              key={peer.nodeId}
              name={nameOr(peer.alias, peer.nodeId)}
              amountsSat={[peer.totalSat, peer.countedSat, peer.limitSat]}
            />
          ))}
          <Row name="all peers" amountsSat={[totalSat, countedSat, limitSat]} />
        </Table>
      </div>
      <p class="muted">{RISK_LIMITS_NOTE}</p>
      <p class="muted">{RISK_FEES_NOTE}</p>
    </details>
  );
}

function Row({ name, amountsSat }: { readonly name: string; readonly amountsSat: readonly string[] }) {
  return (
    <tr>
      <th scope="row">{name}</th>
      {amountsSat.map((amountSat, place) => (
        <td key={place} class="number">
          <Sat msat={satToMsat(amountSat)} unit={false} />
        </td>
      ))}
    </tr>
  );
}
