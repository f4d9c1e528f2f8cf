/** Shows a buyer what it can receive, its limits, and how far each purchase has come. */
import { useSignal } from '@preact/signals';
import { localTime } from '../../../common/local-time.ts';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import type { Output } from '../../../web/dashboard/api/types.ts';
import { harmless, satText, shortId } from '../../../web/dashboard/lib/text.ts';
import { Sat } from '../../../web/dashboard/ui/amount.tsx';
import { ChartView } from '../../../web/dashboard/ui/chart/chart-view.tsx';
import { Scannable } from '../../../web/dashboard/ui/code.tsx';
import { Pager } from '../../../web/dashboard/ui/pager.tsx';
import { Panel, Table } from '../../../web/dashboard/ui/panel.tsx';
import { Figure } from '../../../web/dashboard/views/overview/figures.tsx';
import { blocksText, COLUMNS, PAGE, Row, type Purchase } from './parts.tsx';

export function BuyerFigures(props: {
  readonly overview: Output<'overview'>;
  readonly limits: NonNullable<Output<'liquidityPurchases'>['limits']>;
}) {
  const { maxPriceSat, keepInboundSat, monthlyBudgetSat, spentMsat, maxTrustedSat, trustedMsat } = props.limits;
  const isOff = maxPriceSat === '0';
  return (
    <div class="figures">
      <Figure title="Can receive" main={<Sat msat={msatOf(props.overview.receivableMsat)} whole />}>
        {isOff || keepInboundSat === '0'
          ? 'over the channels that are online'
          : `the node orders a channel when this falls below ${satText(satToMsat(keepInboundSat))}`}
      </Figure>
      <Figure title="Automatic purchases" main={isOff ? 'off' : 'on'}>
        {isOff ? (
          <>
            <code>
              liquidity.
              <wbr />
              max_price_sat
            </code>{' '}
            turns them on
          </>
        ) : (
          `for at most ${satText(satToMsat(maxPriceSat))} per channel`
        )}
      </Figure>
      <Figure title="Spent automatically" main={<Sat msat={msatOf(spentMsat)} whole />}>
        of at most <Sat msat={satToMsat(monthlyBudgetSat)} /> in 30 days
      </Figure>
      <Figure title="Zero-conf exposure" main={<Sat msat={msatOf(trustedMsat)} whole />}>
        of at most <Sat msat={satToMsat(maxTrustedSat)} /> until confirmed
      </Figure>
    </div>
  );
}

export function Purchases({ purchases }: { readonly purchases: readonly Purchase[] }) {
  const [chosen, offset] = [useSignal<string | undefined>(undefined), useSignal(0)];
  // Unpaid purchases are deleted in time, so a later page may be gone.
  const page = purchases.slice(offset.value < purchases.length ? offset.value : 0).slice(0, PAGE);
  const shown =
    purchases.find(({ paymentHash }) => paymentHash === chosen.value) ??
    purchases.find(({ invoice }) => invoice !== undefined) ??
    page[0];
  if (shown === undefined) return null;
  return (
    <>
      <Panel title="Purchases">
        <Table label="Purchased channels" hasCards head={['Purchase', 'LSP', ...COLUMNS, 'Lease']}>
          {page.map((each) => (
            <Row
              key={each.paymentHash}
              id={each.paymentHash}
              nodeId={each.provider}
              of={each}
              isShown={each === shown}
              chosen={chosen}
            >
              <td>
                {each.leaseEndHeight === undefined
                  ? blocksText(each.leaseBlocks)
                  : `until block ${each.leaseEndHeight}`}
              </td>
            </Row>
          ))}
        </Table>
        <Pager offset={offset} size={PAGE} total={purchases.length} />
      </Panel>
      <Panel title={`Purchase ${shortId(shown.paymentHash)}`}>
        <p role="status" class="wrap">
          Now: {harmless(shown.text, 500)}
        </p>
        {shown.invoice !== undefined && (
          <div class="stack order-invoice">
            <p>
              Pay {satText(msatOf(shown.priceMsat))} from any wallet, until {localTime(shown.expiresAt * 1_000)}.
            </p>
            <Scannable scheme="lightning:" text={shown.invoice} what="order's invoice" />
          </div>
        )}
        <ChartView name="liquidity-purchase" value={shown.state} label="Statechart of the purchase" />
      </Panel>
    </>
  );
}
