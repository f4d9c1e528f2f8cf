/** Lets the owner choose the route of a payment, and rebalance a channel. */
import { msatOf } from '../../../common/short-amounts.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/sending/fee-limit.ts';
import type { NodeClient } from '../api/types.ts';
import { satText } from '../lib/text.ts';
import { Check, Field } from '../ui/action.tsx';
import type { Detail } from '../views/channel/shown.ts';
import { feeLimitField, msatField, optionalText, type Fields } from './fields.ts';
import { SpendAction } from './spend-action.tsx';
import { newKey, type Quote } from './spending.ts';

/** An alias may contain spaces, so only commas separate the items. */
const namesField = (fields: Fields, name: string): string[] | undefined => optionalText(fields, name)?.split(/\s*,\s*/);

export const routeChoicesOf = (fields: Fields) => ({
  firstChannels: namesField(fields, 'firstChannels'),
  lastHop: optionalText(fields, 'lastHop'),
  avoidNodes: namesField(fields, 'avoidNodes'),
  avoidChannels: namesField(fields, 'avoidChannels'),
  ...(fields.circular !== undefined && { circular: true }),
  ...(fields.amp !== undefined && { amp: true }),
});

export const RouteChoices = () => (
  <details class="more-fields">
    <summary>Route and AMP</summary>
    <Field name="firstChannels" label="First channels" hint="Short channel ids or peers, separated by commas." />
    <Field name="lastHop" label="Last hop" hint="The node before the payee." />
    <Field name="avoidNodes" label="Nodes to avoid" />
    <Field name="avoidChannels" label="Channels to avoid" />
    <Check name="circular">Allow paying this node's own invoice</Check>
    <Check name="amp">Pay an AMP invoice, without proof of payment</Check>
  </details>
);

export const FeeLimit = () => (
  <Field
    name="maxFeeSat"
    label="Fee limit in sat"
    inputMode="decimal"
    isAmount
    hint="If empty: 1 % of the amount, and at least 5 sat."
  />
);

interface Props {
  readonly client: NodeClient;
  readonly channel: Detail;
  readonly peerName: string;
}

export function Rebalance({ client, channel, peerName }: Props) {
  async function quote(fields: Fields): Promise<Quote> {
    const amountMsat = msatField(fields, 'amountSat');
    const maxFeeMsat = feeLimitField(fields) ?? defaultMaxFeeMsat(msatOf(amountMsat)).toString();
    const [other, isOut] = [optionalText(fields, 'other'), fields.out !== undefined];
    const [from, to] = isOut ? [channel.channelId, other] : [other, channel.channelId];
    const nameOf = (ref = 'any other channel'): string =>
      ref === channel.channelId ? `this channel with ${peerName}` : ref;
    return {
      method: 'rebalance',
      input: { amountMsat, maxFeeMsat, from, to, ...newKey(client) },
      facts: {
        From: nameOf(from),
        To: nameOf(to),
        Amount: satText(msatOf(amountMsat)),
        'Fee limit': satText(msatOf(maxFeeMsat)),
      },
      warnings: [],
      confirm: `Move it for at most ${satText(msatOf(maxFeeMsat))}`,
    };
  }
  return (
    <SpendAction
      client={client}
      needs="rebalance"
      title={`Rebalance the channel with ${peerName}`}
      button="Rebalance …"
      quote={quote}
    >
      <Field name="amountSat" label="Amount in sat" inputMode="decimal" isAmount required />
      <Check name="out">Move it out of this channel, instead of into it</Check>
      <Field name="other" label="Other channel" hint="A short channel id or a peer. If empty: any other channel." />
      <FeeLimit />
    </SpendAction>
  );
}
