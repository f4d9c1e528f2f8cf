/** Says which columns each list has as CSV. */
import { isPayeeHidden } from '../../api/hidden-payee.ts';
import { successText } from '../../api/success-text.ts';
import { ungrouped } from '../../common/amounts.ts';
import { localTime } from '../../common/local-time.ts';
import { incomeMsatOf } from '../../common/paid-amount.ts';
import type { Client, Input, Output } from '../../sdk/client/client.ts';
import type { CsvCell } from './csv.ts';

/** The verbs that can print CSV. Their answers hold the list under the verb's name. */
export type CsvVerb = 'payments' | 'invoices' | 'forwards' | 'transactions' | 'purchases' | 'sales';

type Columns<Row> = Readonly<Record<string, (entry: Row) => CsvCell>>;

/** A part of a list, as lines of cells. */
interface Lines {
  readonly total: number;
  readonly next?: string | undefined;
  readonly lines: readonly (readonly CsvCell[])[];
}

export interface Table<Query> {
  readonly titles: readonly string[];
  readonly read: (client: Client, query: Query) => Promise<Lines>;
}

const tableOf = <Query, Answer extends Omit<Lines, 'lines'>, Entry>(
  ask: (client: Client, query: Query) => Promise<Answer>,
  entriesOf: (answer: Answer) => readonly Entry[],
  columns: Columns<Entry>,
): Table<Query> => ({
  titles: Object.keys(columns),
  read: async (client, query) => {
    const answer = await ask(client, query);
    const lines = entriesOf(answer).map((entry) => Object.values(columns).map((cell) => cell(entry)));
    return { total: answer.total, next: answer.next, lines };
  },
});

/** Returns a time in ISO 8601, with the offset of this machine's zone. */
const iso = (unixMs: number | undefined): string | undefined =>
  unixMs === undefined ? undefined : localTime(unixMs).replace(' ', 'T');
const isoOfSeconds = (unixSeconds: number | undefined): string | undefined => iso(unixSeconds && unixSeconds * 1_000);

/** The columns for the cost of a purchase, or of several together. */
const costs: Columns<
  Pick<Output<'purchases'>['purchases'][number], 'amountMsat' | 'feeMsat' | 'requests' | 'spentMsat' | 'leftMsat'>
> = {
  amount_msat: ({ amountMsat }) => amountMsat,
  fee_msat: ({ feeMsat }) => feeMsat,
  requests: ({ requests }) => requests,
  spent_msat: ({ spentMsat }) => spentMsat,
  left_msat: ({ leftMsat }) => leftMsat,
};
const takings: Columns<Pick<Output<'sales'>['sales'][number], 'requests' | 'amountMsat'>> = {
  requests: ({ requests }) => requests,
  amount_msat: ({ amountMsat }) => amountMsat,
};

type SaleSum = NonNullable<Output<'sales'>['sums']>[number];
const soldBy: Readonly<Record<NonNullable<Input<'sales'>['by']>, Columns<SaleSum>>> = {
  route: { shop: ({ shop }) => shop, route: ({ route }) => route },
  shop: { shop: ({ shop }) => shop },
  day: { day: ({ day }) => day },
};

/** The columns may depend on what is asked for. */
export const tables: { readonly [Verb in CsvVerb]: (input: Input<Verb>) => Table<Input<Verb>> } = {
  payments: () =>
    tableOf(
      (client, query: Input<'payments'>) => client.payments(query),
      ({ payments }) => payments,
      {
        created: ({ createdAt }) => isoOfSeconds(createdAt),
        finished: ({ finishedAt }) => isoOfSeconds(finishedAt),
        status: ({ status }) => status,
        amount_msat: ({ amountMsat }) => amountMsat,
        fee_msat: ({ feeMsat }) => feeMsat,
        description: ({ description }) => description,
        label: ({ label }) => label,
        payee: (payment) => (isPayeeHidden(payment) ? undefined : payment.destination),
        payment_hash: ({ paymentHash }) => paymentHash,
        preimage: ({ preimage }) => preimage,
        failure: ({ failure }) => failure && ungrouped(failure.message),
        refund_of: ({ refundOf }) => refundOf,
        payee_message: successText,
      },
    ),
  invoices: () =>
    tableOf(
      (client, query: Input<'invoices'>) => client.invoices(query),
      ({ invoices }) => invoices,
      {
        created: ({ createdAt }) => isoOfSeconds(createdAt),
        paid: ({ paidAt }) => isoOfSeconds(paidAt),
        status: ({ status }) => status,
        amount_msat: ({ amountMsat }) => amountMsat,
        received_msat: ({ receivedMsat }) => receivedMsat,
        description: ({ description }) => description,
        label: ({ label }) => label,
        payment_hash: ({ paymentHash }) => paymentHash,
        refunded_msat: ({ refundedMsat }) => refundedMsat,
        offer_id: ({ offerId }) => offerId,
        quantity: ({ quantity }) => quantity,
        payer_note: ({ payerNote }) => payerNote,
        price: ({ price }) => price?.amount,
        currency: ({ price }) => price?.currency,
        rate: ({ price }) => price?.rate,
        rate_source: ({ price }) => price?.source,
        rate_time: ({ price }) => isoOfSeconds(price?.ratedAt),
        paid_msat: incomeMsatOf,
        liquidity_fee_msat: ({ liquidityFeeMsat }) => liquidityFeeMsat,
        message: ({ message }) => message,
      },
    ),
  forwards: () =>
    tableOf(
      (client, query: Input<'forwards'>) => client.forwards(query),
      ({ forwards }) => forwards,
      {
        created: ({ createdAtMs }) => iso(createdAtMs),
        finished: ({ finishedAtMs }) => iso(finishedAtMs),
        status: ({ status }) => status,
        incoming_channel: ({ incoming }) => incoming.shortChannelId ?? incoming.channelId,
        incoming_msat: ({ incoming }) => incoming.amountMsat,
        outgoing_channel: ({ outgoing, settledByHook }) =>
          settledByHook ? 'hook' : (outgoing.shortChannelId ?? outgoing.channelId),
        outgoing_msat: ({ outgoing }) => outgoing.amountMsat,
        // A loss is a negative fee, so that the sum of the column is what forwarding earned.
        fee_msat: ({ feeMsat, lostMsat = 0n }) => feeMsat - lostMsat,
        payment_hash: ({ paymentHash }) => paymentHash,
        failure: ({ failureCode }) => failureCode,
      },
    ),
  transactions: () =>
    tableOf(
      (client, query: Input<'transactions'>) => client.transactions(query),
      ({ transactions }) => transactions,
      {
        time: ({ time }) => isoOfSeconds(time),
        kind: ({ kind }) => kind,
        in_sat: ({ inSat }) => inSat,
        out_sat: ({ outSat }) => outSat,
        fee_sat: ({ feeSat }) => feeSat,
        channels: ({ channels }) =>
          channels.map(({ shortChannelId, channelId }) => shortChannelId ?? channelId).join(' '),
        label: ({ label }) => label,
        block_height: ({ blockHeight }) => blockHeight,
        txid: ({ txid }) => txid,
      },
    ),
  purchases: ({ by }) =>
    by === undefined
      ? tableOf(
          (client, query: Input<'purchases'>) => client.purchases(query),
          ({ purchases }) => purchases,
          {
            created: ({ createdAt }) => isoOfSeconds(createdAt),
            finished: ({ finishedAt }) => isoOfSeconds(finishedAt),
            status: ({ status }) => status,
            url: ({ url }) => url,
            ...costs,
            payment_hash: ({ paymentHash }) => paymentHash,
          },
        )
      : tableOf(
          (client, query: Input<'purchases'>) => client.purchases(query),
          ({ sums = [] }) => sums,
          {
            [by === 'route' ? 'url' : by]: ({ host, url, day }) => host ?? url ?? day,
            purchases: ({ purchases }) => purchases,
            ...costs,
          },
        ),
  sales: ({ by }) =>
    by === undefined
      ? tableOf(
          (client, query: Input<'sales'>) => client.sales(query),
          ({ sales }) => sales,
          {
            time: ({ time }) => isoOfSeconds(time),
            shop: ({ shop }) => shop,
            route: ({ route }) => route,
            ...takings,
          },
        )
      : tableOf(
          (client, query: Input<'sales'>) => client.sales(query),
          ({ sums = [] }) => sums,
          { ...soldBy[by], ...takings },
        ),
};
