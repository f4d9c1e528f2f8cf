import { grouped } from '../../../../common/amounts.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { hrefOf } from '../../api/location.ts';
import { currentClient, isViewed } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { firstMidnight } from '../../lib/days.ts';
import { harmless } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { countOf, Days } from './days.tsx';
import { Ranking } from './ranking.tsx';
import { Start } from './start.tsx';

const MOST_RECENT = 8;

/** Shows what programs bought with this node's money. */
export function Bought({ days }: { readonly days: number }) {
  const client = currentClient();
  const loader = useLoader(
    `${days}`,
    async (abort) => {
      const first = firstMidnight(days, new Date());
      const [{ sums = [] }, latest] = await Promise.all([
        client.call('purchases', { by: 'day', limit: 1_000, since: first.getTime() }, abort),
        client.call('purchases', { limit: MOST_RECENT }, abort),
      ]);
      return { first, sums, latest };
    },
    (event, node) => isViewed(node) && event.type === 'purchase',
  );
  return (
    <div class="stack">
      <Loaded from={loader}>
        {({ first, sums, latest }) =>
          latest.total === 0 ? (
            <Start
              title="Nothing bought yet"
              command="runnel token create agent --can pay --budget-sat 10000 --per day --out agent.token"
            >
              A program can pay for its requests, within a budget.
            </Start>
          ) : (
            <>
              <Panel title={`Bought in ${days} days`}>
                <Totals sums={sums} />
                <Days label="Bought by day" sums={sums} first={first} />
              </Panel>
              <Ranking
                title="Bought by host"
                type="purchase"
                days={days}
                head={[
                  'Host',
                  { number: 'Requests' },
                  { number: 'Paid' },
                  { number: 'Fee' },
                  { number: 'Credit left' },
                ]}
                load={(page, abort) =>
                  client.call(
                    'purchases',
                    { by: 'host', since: firstMidnight(days, new Date()).getTime(), ...page },
                    abort,
                  )
                }
                row={({ host = '', requests, amountMsat, feeMsat, leftMsat }) => (
                  <tr key={host}>
                    <th scope="row" class="long">
                      {harmless(host, 60)}
                    </th>
                    <td class="number">{grouped(BigInt(requests))}</td>
                    {[amountMsat, feeMsat, leftMsat].map((amount, index) => (
                      <td key={index} class="number">
                        <Sat msat={msatOf(amount)} />
                      </td>
                    ))}
                  </tr>
                )}
              />
              <Latest purchases={latest.purchases} />
            </>
          )
        }
      </Loaded>
    </div>
  );
}

function Totals({ sums }: { readonly sums: NonNullable<Output<'purchases'>['sums']> }) {
  const total = (amount: 'amountMsat' | 'feeMsat' | 'leftMsat'): bigint =>
    sums.reduce((sum, each) => sum + msatOf(each[amount]), 0n);
  return (
    <>
      <p class="sum">
        <Sat msat={total('amountMsat')} />
      </p>
      <p class="muted">
        {countOf(sums)} requests, <Sat msat={total('feeMsat')} /> in fees, <Sat msat={total('leftMsat')} /> of credit
        left at the servers
      </p>
    </>
  );
}

function Latest({ purchases }: { readonly purchases: Output<'purchases'>['purchases'] }) {
  return (
    <Panel title="Latest purchases">
      <Table
        label="Latest purchases"
        hasCards
        head={['When', 'URL', { number: 'Paid' }, { number: 'Credit left' }, 'Status']}
      >
        {purchases.map(({ paymentHash, createdAt, url, amountMsat, leftMsat, status }) => (
          <tr key={paymentHash}>
            <td>
              <Ago timeMs={createdAt * 1_000} />
            </td>
            <th scope="row" class="long">
              <a href={hrefOf({ view: 'payment', id: paymentHash })}>{harmless(url, 80)}</a>
            </th>
            <td class="number">
              <Sat msat={msatOf(amountMsat)} />
            </td>
            <td class="number">
              <Sat msat={msatOf(leftMsat)} />
            </td>
            <td>
              <Status status={status} />
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}
