import { useSignal, type Signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { formatWholeSat, msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { ConnectAnyPeer, OpenChannel } from '../actions/channel-actions.tsx';
import { hrefOf } from '../api/location.ts';
import { currentClient, isForeign, isViewed } from '../api/server.ts';
import { harmless, nameOr } from '../lib/text.ts';
import { BalanceBar, Sat } from '../ui/amount.tsx';
import { Badge, ChannelState } from '../ui/badge.tsx';
import { ChannelSearch } from '../ui/channel-search.tsx';
import { Pager } from '../ui/pager.tsx';
import { Table } from '../ui/panel.tsx';
import { Loaded } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';

const PAGE = 50;
/** So few channels need no filters. */
const FEW = 10;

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
  const [withClosed, attention, search, offset] = [useSignal(false), useSignal(false), useSignal(''), useSignal(0)];
  const choice = { search: search.value || undefined, attention: attention.value, limit: PAGE, offset: offset.value };
  const input = { closed: withClosed.value, ...(!isForeign(client) && choice) };
  const loader = useLoader(
    `channels ${JSON.stringify(input)}`,
    (abort) => client.call('channels', input, abort),
    ({ type }, node) => isViewed(node) && ['channel', 'htlc', 'block', 'output', 'alarm'].includes(type),
  );
  const { total, numNeedingAttention } = loader.data.value ?? {};
  // The filters stay while their results load, so that the search field keeps the focus.
  const hasFilters = useRef(false);
  hasFilters.current ||= (total ?? 0) > FEW;
  const rewind = (): void => void (offset.value = 0);
  useEffect(() => {
    if (total !== undefined && offset.value >= total) rewind();
  }, [total]);
  const check = (state: Signal<boolean>, label: string) => (
    <label class="check">
      <input
        type="checkbox"
        checked={state.value}
        onChange={({ currentTarget }) => {
          state.value = currentTarget.checked;
          rewind();
        }}
      />{' '}
      {label}
    </label>
  );
  return (
    <>
      <div class="page-head">
        <h1>Channels</h1>
        {check(withClosed, 'Show closed channels')}
        <div class="end buttons">
          <OpenChannel client={client} class="primary" />
          <ConnectAnyPeer client={client} />
        </div>
      </div>
      {hasFilters.current && (
        <div class="page-head filters">
          <ChannelSearch text={search} onChanged={rewind} />
          {check(attention, `Needs attention (${numNeedingAttention ?? '…'})`)}
          <Pager offset={offset} size={PAGE} total={total ?? 0} back="Previous" on="Next" />
        </div>
      )}
      <Loaded from={loader}>
        {({ channels }) =>
          channels.length === 0 ? (
            <p class="muted">{hasFilters.current ? 'No channels match.' : 'No channels yet.'}</p>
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
                        {channel.alarms !== undefined && (
                          <div title={channel.alarms.join(', ')}>
                            <Badge tone="bad">alarm</Badge>
                          </div>
                        )}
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
