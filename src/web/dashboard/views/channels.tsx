import { useSignal } from '@preact/signals';
import { formatWholeSat, msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { ConnectAnyPeer, OpenChannel } from '../actions/channel-actions.tsx';
import { hrefOf } from '../api/location.ts';
import { currentClient, isViewed } from '../api/server.ts';
import { harmless, nameOr } from '../lib/text.ts';
import { BalanceBar, Sat } from '../ui/amount.tsx';
import { Badge, ChannelState } from '../ui/badge.tsx';
import { Table } from '../ui/panel.tsx';
import { Loaded } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';

const HEAD = [
  'Peer',
  'Channel',
  'State',
  { number: 'Capacity' },
  { number: 'Local' },
  'Balance',
  { number: 'Remote' },
  { number: 'Can send' },
  { number: 'Can receive' },
  { number: 'HTLCs' },
  'Details',
];

export function Channels() {
  const client = currentClient();
  const withClosed = useSignal(false);
  const loader = useLoader(
    `channels ${withClosed.value}`,
    async (abort) => (await client.call('channels', { closed: withClosed.value }, abort)).channels,
    ({ type }, node) => isViewed(node) && ['channel', 'htlc', 'block', 'output'].includes(type),
  );
  return (
    <>
      <div class="page-head">
        <h1>Channels</h1>
        <label class="check">
          <input
            type="checkbox"
            checked={withClosed.value}
            onChange={({ currentTarget }) => {
              withClosed.value = currentTarget.checked;
            }}
          />{' '}
          Show closed channels
        </label>
        <div class="end buttons">
          <OpenChannel client={client} class="primary" />
          <ConnectAnyPeer client={client} />
        </div>
      </div>
      <Loaded from={loader}>
        {(channels) =>
          channels.length === 0 ? (
            <p class="muted">No channels yet.</p>
          ) : (
            <div class="panel">
              <Table label="Channels" hasCards head={HEAD}>
                {channels.map((channel) => {
                  const [ours, theirs] = [msatOf(channel.localMsat), msatOf(channel.remoteMsat)];
                  const status =
                    channel.error ??
                    channel.closing?.text ??
                    channel.splice?.text ??
                    (channel.state === 'confirming' && channel.dualFunding ? 'dual-funded' : '');
                  return (
                    <tr key={channel.channelId}>
                      <th scope="row">
                        <a href={hrefOf({ view: 'channel', id: channel.channelId })}>
                          {nameOr(channel.alias, channel.nodeId)}
                        </a>
                      </th>
                      <td class="mono">{channel.shortChannelId ?? '–'}</td>
                      <td>
                        <ChannelState
                          state={channel.state}
                          connection={channel.connection}
                          paused={channel.paused}
                          waitsForFunding={channel.waitsForFunding}
                        />
                        {channel.doubt !== undefined && (
                          <div>
                            <Badge tone="warn">
                              state {channel.doubt === 'suspect' ? 'possibly stale' : 'unverified'}
                            </Badge>
                          </div>
                        )}
                      </td>
                      <td class="number">
                        <Sat msat={satToMsat(channel.capacitySat)} />
                      </td>
                      <td class="number">
                        <Sat msat={ours} whole />
                      </td>
                      <td class="bar-cell">
                        <BalanceBar
                          localMsat={ours}
                          remoteMsat={theirs}
                          capacityMsat={satToMsat(channel.capacitySat)}
                          label={`${formatWholeSat(ours)} sat local, ${formatWholeSat(theirs)} sat remote`}
                        />
                      </td>
                      <td class="number">
                        <Sat msat={theirs} whole />
                      </td>
                      <td class="number">
                        <Sat msat={msatOf(channel.spendableMsat)} whole />
                      </td>
                      <td class="number">
                        <Sat msat={msatOf(channel.receivableMsat)} whole />
                      </td>
                      <td class="number">{channel.numHtlcs}</td>
                      <td class="long" title={harmless(status, 400)}>
                        {harmless(status, 120)}
                      </td>
                    </tr>
                  );
                })}
              </Table>
            </div>
          )
        }
      </Loaded>
    </>
  );
}
