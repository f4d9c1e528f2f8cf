/** The calls that look up, list and follow invoices. */
import { Invoices, LookupModifier } from 'lightning/generated/invoices_pb.js';
import { Lightning, Invoice_InvoiceState as State } from 'lightning/generated/lightning_pb.js';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { ampInvoiceHash, ampReceiptHash, isAmpInvoiceSecret } from '../../../lightning/payments/receiving/amp-ids.ts';
import { BATCH, pageOf, pause } from '../long-work.ts';
import { stream, unary, type Call, type Served } from '../method.ts';
import { Code, failure, notFound, StatusError, unsupported } from '../status.ts';
import { hashIn } from '../values.ts';
import { InvoiceViewer, stateOf, type KnownInvoice, type LndInvoice } from './invoices-view.ts';

export const UNKNOWN_INVOICE = 'unable to locate invoice';

type IndexName = 'add_index' | 'settle_index';

function found(invoice: LndInvoice | undefined): LndInvoice {
  if (invoice === undefined) throw notFound(UNKNOWN_INVOICE);
  return invoice;
}

/** Yields the invoices, archived ones included, with `after < index <= last`. It holds only one batch in memory. */
async function* invoicesBetween(call: Call, name: IndexName, after: number, last: number): AsyncIterable<KnownInvoice> {
  const { payments } = call.node;
  const indexOf = (invoice: KnownInvoice): number =>
    (name === 'add_index' ? invoice.addIndex : invoice.settleIndex) ?? 0;
  for (let seen = after; seen < last;) {
    const page = { after: seen, before: last + 1, limit: BATCH };
    const batch = [...payments.invoicesByIndex(name, page), ...payments.archived.invoicesByIndex(name, page)]
      .toSorted((a, b) => indexOf(a) - indexOf(b))
      .slice(0, BATCH);
    yield* batch;
    const end = batch[BATCH - 1];
    if (end === undefined) return;
    seen = indexOf(end);
    await pause(call);
  }
}

/**
 * Yields each invoice once when it is added, and once when it is settled. Both the replay and the live stream read the
 * database by index, so nothing can fall between them, and nothing is queued for a slow client.
 */
async function* followInvoices(call: Call, addIndex: bigint, settleIndex: bigint): AsyncIterable<LndInvoice> {
  const { payments } = call.node;
  const latest = (): [number, number] => [payments.lastIndex('add_index'), payments.lastIndex('settle_index')];
  const [firstAdded, firstSettled] = latest();
  // Index 0 asks for no replay. A client from another node may be ahead of us: the first round sets it back.
  const start = (asked: bigint, last: number): number => (asked === 0n ? last : Number(asked));
  let [added, settled] = [start(addIndex, firstAdded), start(settleIndex, firstSettled)];
  for await (const _ of call.changes(['invoice'])) {
    // Both limits are of one moment, so no invoice is reported as settled before it is reported as added.
    const [lastAdded, lastSettled] = latest();
    const viewer = new InvoiceViewer(call);
    for await (const invoice of invoicesBetween(call, 'add_index', added, lastAdded)) {
      // As in lnd, a replay shows the present state. A later settlement has a message of its own, and must not have two.
      const isLive = (invoice.addIndex ?? 0) > firstAdded || (invoice.settleIndex ?? 0) > firstSettled;
      yield isLive ? viewer.asAdded(invoice) : viewer.show(invoice);
    }
    for await (const invoice of invoicesBetween(call, 'settle_index', settled, lastSettled))
      if (stateOf(invoice) === State.SETTLED) yield viewer.show(invoice);
    [added, settled] = [lastAdded, lastSettled];
  }
}

/** As in lnd, this waits for an invoice that does not exist yet, and ends once the invoice cannot change any more. */
async function* followInvoice(call: Call, paymentHash: Uint8Array): AsyncIterable<LndInvoice> {
  let shown: string | undefined;
  for await (const _ of call.changes(['invoice'], hexOf(paymentHash))) {
    const invoice = new InvoiceViewer(call).find(paymentHash);
    if (invoice === undefined) continue;
    // An AMP invoice is shown as settled after its first payment, but takes more while it is open.
    const reusable = invoice.isAmp === true ? call.node.payments.invoiceDetails(paymentHash) : undefined;
    const state = reusable ? stateOf(reusable) : (invoice.state ?? State.OPEN);
    const progress = `${state} ${invoice.amtPaidMsat}`;
    if (progress !== shown) yield invoice;
    shown = progress;
    if (state === State.SETTLED || state === State.CANCELED) return;
  }
}

export const invoiceReadCalls: readonly Served[] = [
  unary(Lightning.method.lookupInvoice, 'GET /v1/invoice/{r_hash_str}', 'invoices:read', {
    needs: ['read', 'invoice'],
    fields: ['rHash', 'rHashStr'],
    async run({ rHash, rHashStr }, call) {
      if (!/^(?:[0-9a-f]{2})*$/i.test(rHashStr)) throw failure('encoding/hex: expected the payment hash in hex');
      const hash = rHashStr === '' ? rHash : bytesOf(rHashStr.toLowerCase());
      if (hash.length === 0) throw notFound(UNKNOWN_INVOICE);
      if (hash.length !== 32) throw failure(`payment hash must be exactly 32 bytes, is instead ${hash.length}`);
      return found(new InvoiceViewer(call).find(hash));
    },
  }),
  unary(Invoices.method.lookupInvoiceV2, 'GET /v2/invoices/lookup', 'invoices:write', {
    needs: ['read', 'invoice'],
    fields: ['invoiceRef', 'lookupModifier'],
    async run({ invoiceRef: ref, lookupModifier }, call) {
      const viewer = new InvoiceViewer(call);
      if (ref.case === undefined) throw new StatusError(Code.invalidArgument, 'invoice ref must be set');
      if (ref.case === 'paymentHash' && ref.value.length !== 32) {
        const message = `unable to parse pay hash: invalid hash length of ${ref.value.length}, want 32`;
        throw new StatusError(Code.invalidArgument, message);
      }
      // As in lnd, each modifier applies to one kind of reference only.
      if (ref.case === 'paymentHash') return found(viewer.find(ref.value));
      if (ref.case === 'paymentAddr') {
        // An index of the payment secrets would cost every invoice a write to a random page.
        if (!isAmpInvoiceSecret(ref.value))
          throw unsupported('payment_addr', 'only an AMP invoice can be found by it, so give payment_hash');
        const invoice = found(viewer.find(ampInvoiceHash(ref.value)));
        return lookupModifier === LookupModifier.HTLC_SET_BLANK ? { ...invoice, htlcs: [] } : invoice;
      }
      const set = found(viewer.find(ampReceiptHash(ref.value)));
      return lookupModifier === LookupModifier.HTLC_SET_ONLY ? set : (set.rHash && viewer.find(set.rHash)) || set;
    },
  }),
  unary(Lightning.method.listInvoices, 'GET /v1/invoices', 'invoices:read', {
    needs: ['read', 'invoice'],
    fields: ['pendingOnly', 'indexOffset', 'numMaxInvoices', 'reversed', 'creationDateStart', 'creationDateEnd'],
    async run(request, call) {
      const viewer = new InvoiceViewer(call);
      const { items, ...ends } = await pageOf(call, request, request.numMaxInvoices, (page) =>
        call.node.payments
          .invoicesByIndex('add_index', { isPending: request.pendingOnly, ...page })
          .map((invoice) => [invoice.addIndex, viewer.show(invoice)]),
      );
      return { invoices: items, ...ends };
    },
  }),
  stream(Lightning.method.subscribeInvoices, 'GET /v1/invoices/subscribe', 'invoices:read', {
    needs: ['read', 'invoice'],
    fields: ['addIndex', 'settleIndex'],
    run: ({ addIndex, settleIndex }, call) => followInvoices(call, addIndex, settleIndex),
  }),
  stream(Invoices.method.subscribeSingleInvoice, 'GET /v2/invoices/subscribe/{r_hash}', 'invoices:read', {
    needs: ['read', 'invoice'],
    fields: ['rHash'],
    run: ({ rHash }, call) => followInvoice(call, hashIn(rHash)),
  }),
];
