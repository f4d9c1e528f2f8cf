import { grouped } from '../../../../common/amounts.ts';
import { localTime } from '../../../../common/local-time.ts';
import type { Output } from '../../api/types.ts';
import { harmless, nameOr } from '../../lib/text.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Ago } from '../../ui/time.tsx';
import { Breaches } from './breaches.tsx';

type Tower = Output<'towerguests'>;
type Account = NonNullable<Tower['invitations'][number]['account']>;

/** Shows for whom this daemon's tower watches, and the cheaters that it punishes. */
export function Guests({ tower }: { readonly tower: Tower }) {
  const { listen, ownNodes, invitations, breaches } = tower;
  const guests = invitations.flatMap(({ name, account }) => (account === undefined ? [] : [{ name, ...account }]));
  return (
    <>
      <Panel title="Watchtower clients" aside={<span class="muted">listens at {listen}</span>}>
        <div class="stack">
          {ownNodes.length + guests.length === 0 && (
            <p class="muted">
              Nobody uses this tower yet: <code>runnel tower invite</code> creates a tower URI for a node.
            </p>
          )}
          {ownNodes.length > 0 && <OwnNodes nodes={ownNodes} />}
          {guests.length > 0 && <Accounts guests={guests} />}
        </div>
      </Panel>
      <Panel title="Breaches">
        <Breaches breaches={breaches} />
      </Panel>
    </>
  );
}

function OwnNodes({ nodes }: { readonly nodes: Tower['ownNodes'] }) {
  return (
    <Table label="Own nodes" head={['Own node', 'Client name', 'State', { number: 'Channels' }, 'Last seen']}>
      {nodes.map(({ nodeId, alias, invitation, connected, numChannels, heardAtMs }) => (
        <tr key={`${invitation} ${nodeId}`}>
          <th scope="row">{nameOr(alias, nodeId)}</th>
          <td>{harmless(invitation, 64)}</td>
          <td>
            <Badge tone={connected ? 'good' : 'idle'}>{connected ? 'connected' : 'offline'}</Badge>
          </td>
          <td class="number">{numChannels}</td>
          <td>
            <Ago timeMs={heardAtMs} />
          </td>
        </tr>
      ))}
    </Table>
  );
}

const tones: Readonly<Record<Account['standing'], Tone>> = {
  unpaid: 'busy',
  active: 'good',
  grace: 'warn',
  lapsed: 'idle',
};

function Accounts({ guests }: { readonly guests: readonly (Account & { readonly name: string })[] }) {
  const counts = [{ number: 'States stored' }, { number: 'States granted' }, { number: 'Quota' }];
  return (
    <Table label="Clients" head={['Client', 'Status', ...counts, 'Served until', 'Last seen']}>
      {guests.map(({ name, standing, storedUpdates, grantedUpdates, quotaUpdates, untilMs, heardAtMs }) => (
        <tr key={name}>
          <th scope="row">{harmless(name, 64)}</th>
          <td>
            <Badge tone={tones[standing]}>{standing}</Badge>
          </td>
          {[storedUpdates, grantedUpdates, quotaUpdates].map((count, index) => (
            <td key={index} class="number">
              {grouped(BigInt(count))}
            </td>
          ))}
          <td>{untilMs !== undefined && localTime(untilMs).slice(0, 10)}</td>
          <td>{heardAtMs === undefined ? 'never' : <Ago timeMs={heardAtMs} />}</td>
        </tr>
      ))}
    </Table>
  );
}
