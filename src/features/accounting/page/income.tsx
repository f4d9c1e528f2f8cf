/** Plots what the node's books have for each day. */
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import { msatOf } from '../../../common/short-amounts.ts';
import { currentClient } from '../../../web/dashboard/api/server.ts';
import type { Output } from '../../../web/dashboard/api/types.ts';
import { firstMidnight } from '../../../web/dashboard/lib/days.ts';
import { nowMs } from '../../../web/dashboard/state/clock.ts';
import { Sat } from '../../../web/dashboard/ui/amount.tsx';
import { Panel, Table } from '../../../web/dashboard/ui/panel.tsx';
import { Loaded } from '../../../web/dashboard/ui/states.tsx';
import { useLoader } from '../../../web/dashboard/ui/use-loader.ts';
import { Days } from '../../../web/dashboard/views/trade/days.tsx';
import { chosenDays, PeriodChooser } from '../../../web/dashboard/views/trade/period.tsx';
import type { EntryKind } from '../entry.ts';
import '../../../web/dashboard/views/trade/trade.css';

type Day = Output<'bookdays'>['days'][number];

interface Series {
  readonly title: string;
  readonly kinds: readonly EntryKind[];
  readonly isCost: boolean;
}

/** Each series has a plot of its own, since fees would vanish beside the payments. */
const SERIES: readonly Series[] = [
  { title: 'Payments received', kinds: ['receipt'], isCost: false },
  { title: 'Fees earned', kinds: ['forwardFee', 'liquidityIncome'], isCost: false },
  { title: 'Fees paid', kinds: ['paymentFee', 'rebalanceFee', 'liquidityFee'], isCost: true },
  {
    title: 'On-chain costs',
    kinds: ['openFee', 'spliceFee', 'closeFee', 'sweepFee', 'walletFee', 'dust'],
    isCost: true,
  },
];

function amountOf({ kinds, isCost }: Series, ...days: readonly Day[]): Msat {
  const own = days.flatMap(({ sums }) => sums).filter(({ kind }) => kinds.includes(kind));
  const netMsat = sumOf(own.map(({ inMsat, outMsat }) => msatOf(inMsat) - msatOf(outMsat)));
  return isCost ? -netMsat : netMsat;
}

/** The node reads every entry of the period, which is too much work to repeat after each payment. */
const REFRESH_MS = 60_000;

export function Income() {
  const client = currentClient();
  const first = firstMidnight(chosenDays(), new Date(nowMs()));
  const period = { since: first.getTime(), zone: Intl.DateTimeFormat().resolvedOptions().timeZone };
  const loader = useLoader(
    `income ${period.since}`,
    (abort) => client.call('bookdays', period, abort),
    () => false,
    REFRESH_MS,
  );
  return (
    <>
      <div class="page-head">
        <h1>Income and fees</h1>
        <p class="muted">From the node's ledger, by day in {period.zone}</p>
        <PeriodChooser />
      </div>
      <Loaded from={loader}>
        {({ days }) => (
          <div class="stack">
            <div class="grid plots">
              {SERIES.map((series) => (
                <Panel
                  key={series.title}
                  title={series.title}
                  class={series.isCost ? 'cost' : ''}
                  aside={
                    <p class="sum">
                      <Sat msat={amountOf(series, ...days)} />
                    </p>
                  }
                >
                  <Days
                    label={`${series.title} by day`}
                    first={first}
                    sums={days.map((each) => ({ day: each.day, amountMsat: amountOf(series, each).toString() }))}
                  />
                </Panel>
              ))}
            </div>
            {days.length > 0 && <DayTable days={days} />}
          </div>
        )}
      </Loaded>
    </>
  );
}

function DayTable({ days }: { readonly days: readonly Day[] }) {
  return (
    <Panel title="By day">
      <Table
        label="Income and fees of each day"
        hasCards
        head={['Day', ...SERIES.map(({ title }) => ({ number: title }))]}
      >
        {days.toReversed().map((each) => (
          <tr key={each.day}>
            <th scope="row">{each.day}</th>
            {SERIES.map((series) => (
              <td key={series.title} class="number">
                <Sat msat={amountOf(series, each)} />
              </td>
            ))}
          </tr>
        ))}
      </Table>
    </Panel>
  );
}
