import { useSignal, type Signal } from '@preact/signals';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import type { Output } from '../../../web/dashboard/api/types.ts';
import { shortId } from '../../../web/dashboard/lib/text.ts';
import { Sat } from '../../../web/dashboard/ui/amount.tsx';
import { ChartView } from '../../../web/dashboard/ui/chart/chart-view.tsx';
import { Pager } from '../../../web/dashboard/ui/pager.tsx';
import { Panel, Table } from '../../../web/dashboard/ui/panel.tsx';
import { Warnings } from '../../../web/dashboard/ui/states.tsx';
import { Figure, Pair } from '../../../web/dashboard/views/overview/figures.tsx';
import { blocksText, COLUMNS, PAGE, Row } from '../../buying/page/parts.tsx';

type Sold = Output<'liquiditySales'>;

/** Shows a provider what its capital earns, and how far each sale has come. */
export function Sales({ sold, offset }: { readonly sold: Sold; readonly offset: Signal<number> }) {
  const chosen = useSignal<string | undefined>(undefined);
  const { sales, total } = sold;
  const shown = sales.find(({ id }) => id === chosen.value) ?? sales[0];
  return (
    <>
      <ProviderFigures sold={sold} />
      <Panel title="Sales">
        {total === 0 ? (
          <p class="muted">No channels sold yet. Buyers find this node by gossip if it has a public channel.</p>
        ) : (
          <Table label="Sold channels" hasCards head={['Sale', 'Buyer', ...COLUMNS, 'Lease left']}>
            {sales.map((each) => (
              <Row key={each.id} id={each.id} nodeId={each.nodeId} of={each} isShown={each === shown} chosen={chosen}>
                <td>{each.leaseBlocksLeft > 0 && blocksText(each.leaseBlocksLeft)}</td>
              </Row>
            ))}
          </Table>
        )}
        <Pager offset={offset} size={PAGE} total={total} />
      </Panel>
      {shown !== undefined && (
        <Panel title={`Sale ${shortId(shown.id)}`}>
          <Warnings texts={[shown.problem]} />
          <ChartView
            name={shown.kind === 'jit' ? 'jit-sale' : 'order'}
            value={shown.state}
            label="Statechart of the sale"
          />
        </Panel>
      )}
    </>
  );
}

function ProviderFigures({ sold }: { readonly sold: Sold }) {
  const [pricesMsat, routingMsat] = [msatOf(sold.pricesMsat), msatOf(sold.routingFeesMsat)];
  const [costsMsat, lostMsat] = [satToMsat(sold.chainFeesSat), satToMsat(sold.lostSat)];
  return (
    <div class="figures">
      <Figure title="Capital in use" main={<Sat msat={satToMsat(sold.capitalInUseSat)} />}>
        of <Sat msat={satToMsat(sold.capitalSat)} /> on offer
      </Figure>
      <Figure title="Income" main={<Sat msat={pricesMsat + routingMsat - costsMsat - lostMsat} />}>
        <dl class="pairs">
          <Pair name="prices" value={<Sat msat={pricesMsat} />} />
          <Pair name="routing fees" value={<Sat msat={routingMsat} />} />
          <Pair name="on-chain fees" value={<Sat msat={-costsMsat} />} />
          {lostMsat > 0n && <Pair name="lost in closes" value={<Sat msat={-lostMsat} />} />}
        </dl>
      </Figure>
      <Figure title="Yield" main={sold.yieldPercent === undefined ? 'none yet' : `${sold.yieldPercent.toFixed(1)} %`}>
        per year, on the capital in use
      </Figure>
      <Figure title="Lost or at risk" main={<Sat msat={satToMsat(sold.unpaidBudgetUsedSat)} />}>
        of at most <Sat msat={satToMsat(sold.unpaidBudgetSat)} /> in 24 hours
      </Figure>
    </div>
  );
}
