import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { hrefOf } from '../../api/location.ts';
import type { Output } from '../../api/types.ts';
import { nameOr } from '../../lib/text.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { ChannelState } from '../../ui/badge.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Pair } from './figures.tsx';

/** The page Channels has the rest. */
const MOST_CHANNELS = 6;

/** Shows what the channels can send and receive, and each side's share of each. */
export function Liquidity({ overview }: { readonly overview: Output<'overview'> }) {
  const { liquidity, spendableMsat, receivableMsat } = overview;
  if (liquidity.length === 0) return null;
  const all = liquidity.length > MOST_CHANNELS ? `All ${liquidity.length} channels` : 'All channels';
  return (
    <Panel title="Liquidity" class="shares" aside={<a href={hrefOf({ view: 'channels' })}>{all}</a>}>
      <dl class="pairs">
        <Pair name="Can be sent" value={<Sat msat={msatOf(spendableMsat)} whole />} />
        <Pair name="Can be received" value={<Sat msat={msatOf(receivableMsat)} whole />} />
      </dl>
      <ul>
        {liquidity.slice(0, MOST_CHANNELS).map((channel) => {
          const { channelId, nodeId, alias, connection, state } = channel;
          const [ours, theirs] = [msatOf(channel.localMsat), msatOf(channel.remoteMsat)];
          return (
            <li key={channelId}>
              <p>
                <a class="wrap" href={hrefOf({ view: 'channel', id: channelId })}>
                  {nameOr(alias, nodeId)}
                </a>
                {(state !== 'normal' || connection !== 'online') && (
                  <ChannelState state={state} connection={connection} />
                )}
              </p>
              <BalanceBar
                localMsat={ours}
                remoteMsat={theirs}
                capacityMsat={satToMsat(channel.capacitySat)}
                label={balanceText(ours, theirs)}
              />
              <p class="muted" aria-hidden="true">
                <small>{formatWholeSat(ours)} ours</small>
                <small>{formatWholeSat(theirs)} theirs</small>
              </p>
            </li>
          );
        })}
      </ul>
    </Panel>
  );
}

const balanceText = (local: bigint, remote: bigint): string =>
  `${formatWholeSat(local)} sat ours, ${formatWholeSat(remote)} sat theirs`;
