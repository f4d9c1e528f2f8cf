import { grouped } from '../../../../common/amounts.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { currentClient, isViewed } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { firstMidnight } from '../../lib/days.ts';
import { harmless } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { countOf, Days } from './days.tsx';
import { Ranking } from './ranking.tsx';
import { Start } from './start.tsx';

const MOST_RECENT = 8;

/** Shows what the owner's paywalls sold. */
export function Sold({ days }: { readonly days: number }) {
  const client = currentClient();
  const loader = useLoader(
    `${days}`,
    async (abort) => {
      const first = firstMidnight(days, new Date());
      const [{ sums = [] }, latest] = await Promise.all([
        client.call('sales', { by: 'day', limit: 1_000, since: first.getTime() }, abort),
        client.call('sales', { limit: MOST_RECENT }, abort),
      ]);
      return { first, sums, latest };
    },
    (event, node) => isViewed(node) && event.type === 'sale',
  );
  return (
    <div class="stack">
      <Loaded from={loader}>
        {({ first, sums, latest }) =>
          latest.total === 0 ? (
            <Start title="Nothing sold yet" command="runnel token create shop --can invoice,refund --out shop.token">
              An API or a page of yours can charge for each request.
            </Start>
          ) : (
            <>
              <Panel title={`Sold in ${days} days`}>
                <p class="sum">
                  <Sat msat={sums.reduce((sum, { amountMsat }) => sum + msatOf(amountMsat), 0n)} />
                </p>
                <p class="muted">{countOf(sums)} requests</p>
                <Days label="Sold by day" sums={sums} first={first} />
              </Panel>
              <Ranking
                title="Sold by route"
                type="sale"
                days={days}
                head={['Route', 'Shop', { number: 'Requests' }, { number: 'Sold' }]}
                load={(page, abort) =>
                  client.call(
                    'sales',
                    { by: 'route', since: firstMidnight(days, new Date()).getTime(), ...page },
                    abort,
                  )
                }
                row={({ route = '', shop = '', requests, amountMsat }) => (
                  <tr key={`${shop}\n${route}`}>
                    <th scope="row" class="long">
                      {harmless(route, 60)}
                    </th>
                    <td class="long">{harmless(shop, 30)}</td>
                    <td class="number">{grouped(BigInt(requests))}</td>
                    <td class="number">
                      <Sat msat={msatOf(amountMsat)} />
                    </td>
                  </tr>
                )}
              />
              <Latest sales={latest.sales} />
            </>
          )
        }
      </Loaded>
    </div>
  );
}

function Latest({ sales }: { readonly sales: Output<'sales'>['sales'] }) {
  return (
    <Panel title="Latest sales">
      <Table label="Latest sales" head={['From', 'Route', { number: 'Requests' }, { number: 'Sold' }]}>
        {sales.map(({ time, shop, route, requests, amountMsat }) => (
          <tr key={`${time} ${shop}\n${route}`}>
            <td>
              <Ago timeMs={time * 1_000} />
            </td>
            <th scope="row" class="long">
              {harmless(route, 60)}
            </th>
            <td class="number">{grouped(BigInt(requests))}</td>
            <td class="number">
              <Sat msat={msatOf(amountMsat)} />
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}
