import type { Output } from '../../api/types.ts';
import { harmless, nameOr } from '../../lib/text.ts';
import { Badge } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Ago } from '../../ui/time.tsx';
import { Breaches } from './breaches.tsx';

/** Shows for whom this daemon's tower watches, and the cheaters that it punishes. */
export function Guests({ tower }: { readonly tower: Output<'towerguests'> }) {
  const { listen, ownNodes, breaches } = tower;
  return (
    <>
      <Panel title="Guests of this tower" aside={<span class="muted">listens at {listen}</span>}>
        {ownNodes.length === 0 ? (
          <p class="muted">
            Nobody uses this tower yet: <code>runnel tower invite</code> makes an address for a node.
          </p>
        ) : (
          <Table label="Own nodes" head={['Own node', 'Invitation', 'State', { number: 'Channels' }, 'Last heard']}>
            {ownNodes.map(({ nodeId, alias, invitation, connected, numChannels, heardAtMs }) => (
              <tr key={`${invitation} ${nodeId}`}>
                <th scope="row">{nameOr(alias, nodeId)}</th>
                <td>{harmless(invitation, 64)}</td>
                <td>
                  <Badge tone={connected ? 'good' : 'idle'}>{connected ? 'connected' : 'away'}</Badge>
                </td>
                <td class="number">{numChannels}</td>
                <td>
                  <Ago timeMs={heardAtMs} />
                </td>
              </tr>
            ))}
          </Table>
        )}
      </Panel>
      <Panel title="Breaches">
        <Breaches breaches={breaches} />
      </Panel>
    </>
  );
}
