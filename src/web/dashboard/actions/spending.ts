/** Makes the calls that spend money, and remembers the one whose answer has not come. */
import { successText } from '../../../api/success-text.ts';
import { localTime } from '../../../common/local-time.ts';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { ApiFailure } from '../api/failure.ts';
import { isForeign } from '../api/server.ts';
import type { Input, NodeClient, Output } from '../api/types.ts';
import { satText } from '../lib/text.ts';
import { rights } from '../state/rights.ts';
import { toast } from '../ui/toasts.tsx';

type Method =
  | 'pay'
  | 'refund'
  | 'keysend'
  | 'rebalance'
  | 'withdraw'
  | 'open'
  | 'spliceIn'
  | 'spliceOut'
  | 'bumpfee'
  | 'liquidityBuy';
type Call = { [Name in Method]: { readonly method: Name; readonly input: Input<Name> } }[Method];

/** A call together with what the owner reads before confirming it. This is plain data, so that it survives a reload. */
export type Quote = Call & {
  readonly facts: Readonly<Record<string, string | undefined>>;
  readonly warnings: readonly (string | undefined)[];
  /** The text of the button, which names the amount. */
  readonly confirm: string;
};

/** Returns the field by which a repeated call spends nothing. Other implementations do not take it. */
export const newKey = (client: NodeClient): { readonly idempotencyKey?: string } =>
  isForeign(client) ? {} : { idempotencyKey: crypto.getRandomValues(new Uint32Array(4)).join('-') };

/** Every implementation pays an invoice only once. */
export const isRepeatable = ({ method, input }: Quote): boolean =>
  method === 'pay' || method === 'refund' || ('idempotencyKey' in input && input.idempotencyKey !== undefined);

const KEY = 'runnel-unanswered';

/** Each token has its own idempotency keys, so a call that another token repeated would spend again. */
const storageKey = ({ name = '' }: NodeClient): string => `${KEY} ${name} ${rights()?.token?.id ?? 'owner'}`;

/** Returns the call to this node that was confirmed in this tab, and may or may not have spent its money. */
export const unanswered = (client: NodeClient): Quote | undefined =>
  (JSON.parse(sessionStorage.getItem(storageKey(client)) ?? 'null') as Quote | null) ?? undefined;

export const isUnanswered = (client: NodeClient, quote: Quote): boolean =>
  sessionStorage.getItem(storageKey(client)) === JSON.stringify(quote);

export function forget(client: NodeClient, quote: Quote): void {
  if (isUnanswered(client, quote)) sessionStorage.removeItem(storageKey(client));
}

/** The nodes of a playground end with the page, and their unanswered calls with them. */
export function forgetAll(): void {
  for (const key of Object.keys(sessionStorage)) if (key.startsWith(KEY)) sessionStorage.removeItem(key);
}

/** These failures tell how the first call ended. Any other refusal of a repeated call says nothing about that. */
const FINAL = ['payment_failed', 'first_call_failed'];

/** Resolves with a message for the owner. Rejects with `ApiFailure`. */
export async function spend(client: NodeClient, quote: Quote): Promise<string> {
  const isRepeated = isUnanswered(client, quote);
  sessionStorage.setItem(storageKey(client), JSON.stringify(quote));
  try {
    const message = await call(client, quote);
    forget(client, quote);
    return message;
  } catch (error) {
    // Even a first call can meet its own key, since browsers repeat a request whose connection breaks.
    const isRefused = error instanceof ApiFailure && error.isRefusal && error.code !== 'first_call_interrupted';
    if ((isRefused && !isRepeated) || (error instanceof ApiFailure && FINAL.includes(error.code)))
      forget(client, quote);
    throw error;
  }
}

async function call(client: NodeClient, { method, input, facts }: Quote): Promise<string> {
  switch (method) {
    case 'pay':
      return outcomeOf(await client.call(method, input));
    case 'refund':
      return outcomeOf(await client.call(method, input));
    case 'keysend':
      return outcomeOf(await client.call(method, input));
    case 'rebalance':
      return outcomeOf(await client.call(method, input), 'moved');
    case 'withdraw': {
      const { amountSat, feeSat } = warned(await client.call(method, input));
      return `${satText(satToMsat(amountSat))} sent on chain, for a fee of ${satText(satToMsat(feeSat))}`;
    }
    case 'open': {
      const addedSat = warned(await client.call(method, input)).dualFunding?.remoteContributionSat ?? '0';
      const added = addedSat === '0' ? '' : `. The peer has added ${satText(satToMsat(addedSat))}`;
      return `The channel with ${facts.Peer} is being opened: the funding transaction is unconfirmed${added}`;
    }
    case 'spliceIn':
    case 'spliceOut':
      warned(await client.call(method, input));
      return `The channel with ${facts.Peer} is being resized: the splice is unconfirmed`;
    case 'bumpfee':
      return `The fee is now ${satText(satToMsat(warned(await client.call(method, input)).feeSat))}`;
    case 'liquidityBuy':
      return (await client.call(method, input)).invoice === undefined
        ? 'The channel is ordered'
        : 'The channel is ordered. This node cannot pay for it, so pay its invoice from another wallet';
  }
}

/** Returns the message for a payment. Throws if the payment failed. */
export function outcomeOf(
  { status, amountMsat, feeMsat, failure, finishedAt, alreadyPaid, successAction }: Output<'payment'>,
  done = 'paid',
): string {
  if (status === 'failed')
    throw new ApiFailure('payment_failed', `the payment failed: ${failure?.message ?? 'no reason is known'}`);
  const amount = satText(msatOf(amountMsat));
  if (status === 'inFlight')
    return `${amount} are still in flight: do not pay again until the payment has succeeded or failed`;
  if (alreadyPaid === true && finishedAt !== undefined)
    return `${amount} were ${done} before, ${localTime(finishedAt * 1_000)}. Nothing was sent now`;
  const paid = `${amount} ${done}, for a fee of ${satText(msatOf(feeMsat))}`;
  const said = successText({ successAction });
  return said ? `${paid}. Message from the payee, also saved on the payment's page: ${said}` : paid;
}

/** Shows the warnings that an answer carries. */
export function warned<
  Answer extends Partial<Record<'reserveWarning' | 'slotsWarning' | 'warning', string | undefined>>,
>(answer: Answer): Answer {
  for (const text of [answer.reserveWarning, answer.slotsWarning, answer.warning])
    if (text !== undefined) toast(`Warning: ${text}`, 'bad');
  return answer;
}
