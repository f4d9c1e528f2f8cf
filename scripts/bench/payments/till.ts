/** Describes how a node of any implementation is asked for invoices and payments. */
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat } from '../../../protocols/units.ts';
import { ApiError, ConnectionError, type Client, type Output } from '../../../src/sdk/client/client.ts';
import type { Load } from './load.ts';

export type Paid = { readonly feeMsat: Msat; readonly failure?: undefined } | { readonly failure: string };

export interface Till {
  invoice(load: Load): Promise<string>;
  /** Resolves once the payment has ended. */
  pay(invoice: string, load: Load): Promise<Paid>;
  keysend?(nodeId: string, load: Load): Promise<Paid>;
  /** Returns how many payments the node itself has on record. */
  counts?(): Promise<{ readonly sent: number; readonly received: number }>;
}

/** A call that a node refuses is a payment that failed. A node that does not answer ends the benchmark. */
export function asFailure(error: unknown): Paid {
  if (!(error instanceof ApiError) || error instanceof ConnectionError) throw error;
  return { failure: error.code === 'foreign_refused' ? error.message : error.code };
}

export const payInvoice = (payer: Till, payee: Till, load: Load): Promise<Paid> =>
  payee
    .invoice(load)
    .then((invoice) => payer.pay(invoice, load))
    .catch(asFailure);

export async function runnelTill(node: { readonly client: Client }): Promise<Till> {
  const calls = await node.client.calls();
  const apiFor = ({ isByHttp }: Load) => (isByHttp ? node.client : calls);
  const paid = ({ status, feeMsat, failure }: Output<'pay'>): Paid =>
    status === 'succeeded' ? { feeMsat } : { failure: failure?.code ?? status };
  return {
    invoice: async (load) => (await apiFor(load).invoice({ amountMsat: load.amountMsat })).invoice ?? '',
    pay: (invoice, load) => apiFor(load).pay({ invoice }).then(paid),
    keysend(nodeId, load) {
      const records = load.records?.().map(({ type, value }) => `${type}=${hexOf(value)}`);
      return apiFor(load)
        .keysend({ nodeId, amountMsat: load.amountMsat, ...(records && { records }) })
        .then(paid);
    },
    counts: async () => ({
      sent: (await node.client.payments({ status: 'succeeded', limit: 1 })).total,
      received: (await node.client.invoices({ status: 'paid', limit: 1 })).total,
    }),
  };
}
