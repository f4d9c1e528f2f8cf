import { useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import { currentClient, isViewed } from '../../../web/dashboard/api/server.ts';
import { may } from '../../../web/dashboard/state/rights.ts';
import { onActionEnded } from '../../../web/dashboard/ui/action.tsx';
import { Loaded } from '../../../web/dashboard/ui/states.tsx';
import { useLoader } from '../../../web/dashboard/ui/use-loader.ts';
import { Sales } from '../../selling/page/sales.tsx';
import { PAGE } from './parts.tsx';
import { BuyerFigures, Purchases } from './purchases.tsx';
import { Quotes } from './quotes.tsx';
import '../../../web/dashboard/views/overview/overview.css';
import './liquidity.css';

/** Not every step of a purchase or a sale has an event. */
const REFRESH_MS = 2_000;

/** Shows the inbound liquidity that the node sells, if it does, and that it buys. */
export function LiquidityPage() {
  const client = currentClient();
  const offset = useSignal(0);
  const loader = useLoader(
    `liquidity ${offset.value}`,
    (abort) =>
      Promise.all([
        client.call('overview', {}, abort),
        client.call('liquidityPurchases', {}, abort),
        client.call('liquiditySales', { limit: PAGE, offset: offset.value }, abort),
      ]),
    ({ type }, node) => isViewed(node) && (type === 'channel' || type === 'block'),
    REFRESH_MS,
  );
  useLayoutEffect(() => onActionEnded(() => loader.invalidate()), [loader]);
  return (
    <>
      <div class="page-head">
        <h1>Inbound liquidity</h1>
        <p class="muted">An LSP opens and funds a channel, so that the buyer can receive payments</p>
      </div>
      <Loaded from={loader}>
        {([overview, { purchases, limits }, sold]) => {
          const isProvider = sold.capitalSat !== '0' || sold.total > 0;
          return (
            <div class="stack liquidity-page">
              {isProvider && <Sales sold={sold} offset={offset} />}
              {limits && <BuyerFigures overview={overview} limits={limits} />}
              {may('liquidityQuotes') && <Quotes client={client} />}
              <Purchases key={purchases.find(({ automatic }) => !automatic)?.paymentHash} purchases={purchases} />
              {!isProvider && (
                <p class="muted">
                  To sell channels from this node, set <code>provider.capital_sat</code>.
                </p>
              )}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}
