/** Holds what the lists of quotes, purchases and sales share. */
import type { Signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { BLOCKS_A_DAY } from '../../../../protocols/units.ts';
import { grouped } from '../../../common/amounts.ts';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { hrefOf } from '../../../web/dashboard/api/location.ts';
import { clusterMesh } from '../../../web/dashboard/api/server.ts';
import type { Output } from '../../../web/dashboard/api/types.ts';
import { counted, nameOr, shortId } from '../../../web/dashboard/lib/text.ts';
import { Sat } from '../../../web/dashboard/ui/amount.tsx';
import { Badge, words, type Tone } from '../../../web/dashboard/ui/badge.tsx';
import type { ColumnTitle } from '../../../web/dashboard/ui/panel.tsx';
import { Ago } from '../../../web/dashboard/ui/time.tsx';

export type Purchase = Output<'liquidityPurchases'>['purchases'][number];
type Sale = Output<'liquiditySales'>['sales'][number];

export const PAGE = 10;

/** Writes a number of blocks, with about how long they take. */
export const blocksText = (blocks: number): string =>
  blocks < BLOCKS_A_DAY
    ? counted(blocks, 'block')
    : `${grouped(BigInt(blocks))} blocks (${counted(Math.round(blocks / BLOCKS_A_DAY), 'day')})`;

/** All other states are steps on the way to a channel. */
const tones: Readonly<Record<string, Tone>> = {
  leased: 'good',
  leaseOver: 'good',
  reclaiming: 'warn',
  overdue: 'warn',
  cheated: 'bad',
  failed: 'bad',
  ended: 'idle',
  closed: 'idle',
  expired: 'idle',
  refunded: 'idle',
  unpaid: 'idle',
};

/** The titles of the columns of `Row` that follow the id and the other node. */
export const COLUMNS: readonly ColumnTitle[] = [
  'State',
  'Kind',
  'When',
  'Channel',
  { number: 'Capacity' },
  { number: 'Price' },
];

/** Shows a purchase or a sale, with a button that chooses it. The children are further cells. */
export function Row(props: {
  readonly id: string;
  readonly nodeId: string;
  readonly of: Purchase | Sale;
  readonly isShown: boolean;
  readonly chosen: Signal<string | undefined>;
  readonly children: ComponentChildren;
}) {
  const { id, isShown, chosen } = props;
  const { alias, state, kind, createdAt, channelId, capacitySat, priceMsat } = props.of;
  // A buyer without a public channel has no alias in gossip.
  const member = clusterMesh.value?.nodes.find(({ nodeId }) => nodeId === props.nodeId);
  return (
    <tr aria-selected={isShown}>
      <th scope="row">
        <button type="button" class="mono" aria-pressed={isShown} onClick={() => (chosen.value = id)}>
          {shortId(id)}
        </button>
      </th>
      <td class="long">{nameOr(alias ?? member?.name, props.nodeId)}</td>
      <td>
        <Badge tone={tones[state] ?? 'busy'}>{words(state)}</Badge>
      </td>
      <td>{kind === 'jit' ? 'just in time' : 'order'}</td>
      <td>
        <Ago timeMs={createdAt * 1_000} />
      </td>
      <td class="mono">{channelId && <a href={hrefOf({ view: 'channel', id: channelId })}>{shortId(channelId)}</a>}</td>
      <td class="number">{capacitySat && <Sat msat={satToMsat(capacitySat)} />}</td>
      <td class="number">
        <Sat msat={msatOf(priceMsat)} />
      </td>
      {props.children}
    </tr>
  );
}
