/** Takes orders from their payment to their channel (bLIP 51, "4.1 Channel Open"). */
import { ORDER_PATIENCE_MS } from '../../../machines/liquidity/sale.ts';
import { sumOf } from '../../../protocols/units.ts';
import { PaymentError } from '../../lightning/payments/errors.ts';
import type { Selling } from './context.ts';
import type { SaleOpenings } from './sale-openings.ts';
import type { Sale } from './sale-store.ts';

const MAX_BATCH = 50;
/** After this many spoiled batches an order is opened alone, so that stallers who take turns cannot block it. */
const SHARED_ATTEMPTS = 2;

/** Returns the time at which a queued order stops waiting for others. */
export const batchDueMs = ({ settings }: Selling, { deadlineMs }: Sale): number =>
  deadlineMs - ORDER_PATIENCE_MS + settings.batchSeconds * 1_000;

/** Must be called within a turn. */
export function reviewOrders(selling: Selling, openings: SaleOpenings): void {
  const { sales, payments } = selling;
  for (const { id } of sales.store.newlyPaid())
    if (sales.get(id)?.state === 'awaitingPayment') sales.send(id, { type: 'paymentHeld' });
  for (const { id, state, paymentHash } of sales.inState('queued', 'settling')) {
    if (state === 'settling') settle(selling, paymentHash);
    const status = payments.desk.invoices.get(paymentHash)?.status;
    if (status !== 'accepted' && status !== 'paid') sales.send(id, { type: 'paymentCanceled' });
    else if (status === 'paid' && state === 'settling') sales.send(id, { type: 'paymentSettled' });
  }
  for (const sale of sales.inState('queued')) if (sale.attempts >= SHARED_ATTEMPTS) open(selling, openings, [sale]);
  open(
    selling,
    openings,
    sales.inState('queued').filter(({ attempts }) => attempts < SHARED_ATTEMPTS),
  );
}

/** If the invoice refuses, its status says whether the next review is to try again. */
function settle({ payments }: Selling, paymentHash: Uint8Array): void {
  try {
    payments.desk.invoices.settle(paymentHash, undefined);
  } catch (error) {
    if (!(error instanceof PaymentError)) throw error;
  }
}

/** Opens the orders that can be opened with one transaction, once one of them has waited long enough. */
function open(selling: Selling, openings: SaleOpenings, queued: readonly Sale[]): void {
  const { sales, capital, peers, options } = selling;
  const underWay = sales.inState('opening');
  // Many nodes accept only one opening from a peer at a time.
  const busy = new Set(underWay.map(({ buyer }) => buyer));
  const ready = queued.filter(({ buyer }) => peers.isUp(buyer) && !busy.has(buyer));
  if (!ready.some((sale) => sale.attempts > 0 || batchDueMs(selling, sale) <= options.clock.now())) return;
  const feerates = selling.feerates.now();
  if (feerates === undefined) return;
  const batch: Sale[] = [];
  for (const sale of ready) {
    if (busy.has(sale.buyer) || batch.length === MAX_BATCH) continue;
    const shortage = capital.orderShortage(
      sumOf([...batch, sale].map(({ capacitySat }) => capacitySat)),
      feerates.fundingFeeratePerKw,
    );
    if (shortage === undefined) {
      batch.push(sale);
      busy.add(sale.buyer);
    } else if (batch.length === 0 && underWay.length === 0) {
      // Otherwise the order waits, since an opening that fails gives its capital back.
      sales.send(sale.id, { type: 'refused', problem: capital.refuse(shortage) });
    }
  }
  if (batch.length === 0) return;
  for (const [place, { index: channelIndex }] of openings.begin(batch, feerates).entries())
    sales.send(batch[place]?.id ?? '', { type: 'open', channelIndex });
}
