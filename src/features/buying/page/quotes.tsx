/** Asks providers for their prices, and buys a channel once the owner has confirmed one. */
import { useSignal } from '@preact/signals';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { satField } from '../../../web/dashboard/actions/fields.ts';
import { ConfirmAction } from '../../../web/dashboard/actions/spend-action.tsx';
import { newKey, type Quote as Spending } from '../../../web/dashboard/actions/spending.ts';
import type { NodeClient, Output } from '../../../web/dashboard/api/types.ts';
import { counted, harmless, nameOr, satText, shortId } from '../../../web/dashboard/lib/text.ts';
import { Field, useAction } from '../../../web/dashboard/ui/action.tsx';
import { Panel, Table } from '../../../web/dashboard/ui/panel.tsx';
import { Problem, Warnings } from '../../../web/dashboard/ui/states.tsx';
import { blocksText } from './parts.tsx';

type Quote = Output<'liquidityQuotes'>['quotes'][number];

const USUAL_CAPACITY_SAT = '1000000';
const HEAD = ['LSP', { number: 'Price' }, 'Order', 'Lease', 'Just in time', 'Track record'];

export function Quotes({ client }: { readonly client: NodeClient }) {
  const action = useAction();
  const typed = useSignal(USUAL_CAPACITY_SAT);
  const answer = useSignal<{ readonly amountSat: string; readonly quotes: readonly Quote[] } | undefined>(undefined);
  const ask = (event: SubmitEvent): void => {
    event.preventDefault();
    void action.run(async () => {
      answer.value = undefined;
      const amountSat = satField({ capacity: typed.value }, 'capacity');
      answer.value = { amountSat, ...(await client.call('liquidityQuotes', { amountSat })) };
      return undefined;
    });
  };
  const onText = (text: string): void => {
    typed.value = text;
    answer.value = undefined;
  };
  const { amountSat = '', quotes } = answer.value ?? {};
  return (
    <Panel title="Buy a channel">
      <form class="ask-quotes" onSubmit={ask}>
        <Field
          name="capacity"
          label="Capacity in sat"
          value={USUAL_CAPACITY_SAT}
          inputMode="numeric"
          required
          onText={onText}
        />
        <button type="submit" class="primary" aria-disabled={action.isBusy.value}>
          {action.isBusy.value ? 'Asking LSPs …' : 'Get quotes'}
        </button>
      </form>
      {action.failure.value !== undefined && <Problem failure={action.failure.value} />}
      {quotes?.length === 0 && (
        <p role="status">This node knows no LSP. Connect to a peer to discover LSPs through gossip, then try again.</p>
      )}
      {quotes !== undefined && quotes.length > 0 && (
        <Table label="Quotes" head={HEAD}>
          {quotes.map((quote) => (
            <QuoteRow key={quote.provider} client={client} amountSat={amountSat} quote={quote} />
          ))}
        </Table>
      )}
    </Panel>
  );
}

interface Quoted {
  readonly client: NodeClient;
  readonly amountSat: string;
  readonly quote: Quote;
}

function QuoteRow(props: Quoted) {
  const { provider, alias, priceSat, leaseBlocks = 0, refusal = '', jit, jitRefusal, ...known } = props.quote;
  const name = nameOr(alias, provider);
  return (
    <tr>
      <th scope="row" class="long" title={provider}>
        {name}
      </th>
      {priceSat === undefined ? (
        <td colSpan={3} class="prose muted">
          {harmless(refusal, 500)}
        </td>
      ) : (
        <>
          <td class="number">{satText(satToMsat(priceSat))}</td>
          <td>
            <ConfirmAction
              client={props.client}
              needs="liquidityBuy"
              title={`Buy a channel from ${name}?`}
              button="Buy …"
              quote={() => orderOf(props, priceSat)}
            />
          </td>
          <td>{blocksText(leaseBlocks)}</td>
        </>
      )}
      <td class={jitRefusal && 'prose muted'}>
        {jit === undefined
          ? harmless(jitRefusal ?? 'not offered', 500)
          : `${jit.feePpm / 10_000} %, at least ${satText(msatOf(jit.minFeeMsat))}`}
      </td>
      <td class="prose">
        {counted(known.numChannels, 'public channel')} with {satText(satToMsat(known.capacitySat))}, known for{' '}
        {blocksText(known.ageBlocks)}
        {known.numDelivered > 0 && `; it has delivered ${counted(known.numDelivered, 'channel')} to this node`}
        <Warnings texts={[known.cheated]} />
      </td>
    </tr>
  );
}

/** The call names the provider and the price that were shown, so the node pays no other and no more. */
function orderOf({ client, amountSat, quote }: Quoted, priceSat: string): Spending {
  const { provider, alias, leaseBlocks = 0, cheated } = quote;
  const price = satText(satToMsat(priceSat));
  return {
    method: 'liquidityBuy',
    input: { amountSat, provider, maxPriceSat: priceSat, ...newKey(client) },
    facts: {
      LSP: alias === undefined ? shortId(provider) : `${nameOr(alias, provider)} (${shortId(provider)})`,
      Capacity: satText(satToMsat(amountSat)),
      Lease: blocksText(leaseBlocks),
      'Price, without routing fees': price,
    },
    warnings: [cheated, 'The LSP is paid first. If it never opens the channel, the payment is lost.'],
    confirm: `Buy for ${price}`,
  };
}
