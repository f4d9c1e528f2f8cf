/** Waits for the end of calls that take a while, and shows their progress. */
import { lifecycleText } from '../common/state-text.ts';
import { harmless } from '../common/text.ts';
import type { Client, NodeEvent, Output } from '../sdk/client/client.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';

/** Shows one line on a terminal, which the next text replaces. Without a terminal, nothing is shown. */
export interface Progress {
  readonly isShown: boolean;
  show(text: string): void;
  clear(): void;
}

export function createProgress(terminal: Surroundings['terminal']): Progress {
  if (terminal === undefined) return { isShown: false, show: () => {}, clear: () => {} };
  return {
    isShown: true,
    show: (text) => terminal.write(`\r\u001b[K${harmless(text).slice(0, terminal.columns - 1)}`),
    clear: () => terminal.write('\r\u001b[K'),
  };
}

/** Shows a text until `wait` has ended. */
export async function showing<T>(progress: Progress, text: string, wait: () => Promise<T>): Promise<T> {
  progress.show(text);
  try {
    return await wait();
  } finally {
    progress.clear();
  }
}

/**
 * Starts a payment and shows its attempts until the node answers. `paymentHash` is undefined if it is not known
 * beforehand.
 */
export async function followPayment<Payment>(
  client: Client,
  progress: Progress,
  paymentHash: string | undefined,
  pay: () => Promise<Payment>,
): Promise<Payment> {
  const events = paymentHash === undefined || !progress.isShown ? undefined : await client.events(['payment']);
  progress.show('paying …');
  const watch = async (): Promise<void> => {
    for await (const event of events ?? []) {
      if (event.type !== 'payment' || event.paymentHash !== paymentHash) continue;
      progress.show(`paying … attempt ${event.attempt}${event.message === undefined ? '' : `: ${event.message}`}`);
    }
  };
  // A lost stream costs only the progress.
  const watching = watch().catch(() => {});
  try {
    return await pay();
  } finally {
    events?.close();
    await watching;
    progress.clear();
  }
}

type Channel = Output<'channel'>;

/**
 * Waits until `reached` is true for a channel that `start` names. It looks at the channel again after each of its
 * events and after each block. Throws `NotDoneError` with the reason of `failed` if this can no longer happen.
 */
export async function followChannel(
  client: Client,
  progress: Progress,
  start: () => Promise<string>,
  reached: (channel: Channel) => boolean,
  failed: (channel: Channel) => string | undefined,
): Promise<Channel> {
  const events = await client.events(['channel', 'block']);
  try {
    const channelId = await start();
    const look = async (): Promise<Channel | undefined> => {
      const channel = await client.channel({ channel: channelId });
      if (reached(channel)) return channel;
      const failure = failed(channel);
      if (failure !== undefined) throw new NotDoneError(exitStatus.failed, 'channel_failed', failure);
      progress.show(`${channel.pending?.text ?? channel.splice?.text ?? lifecycleText(channel.state)} …`);
      return undefined;
    };
    const concerns = (event: NodeEvent): boolean =>
      event.type === 'block' || (event.type === 'channel' && event.channelId === channelId);
    let channel = await look();
    while (channel === undefined) {
      // The stream never ends by itself. It throws when the connection to the node is lost.
      const { value } = await events.next();
      if (value !== undefined && concerns(value)) channel = await look();
    }
    return channel;
  } finally {
    events.close();
    progress.clear();
  }
}

/** Waits until a splice, or one of its replacements, has become the channel's funding. */
export function followSplice(
  client: Client,
  progress: Progress,
  { channelId, spentOutpoint }: Output<'spliceIn'>,
): Promise<Channel> {
  return followChannel(
    client,
    progress,
    async () => channelId,
    ({ formerFundings = [] }) => formerFundings.some(({ fundingOutpoint }) => fundingOutpoint === spentOutpoint),
    ({ splice, error }) =>
      splice === undefined ? `the splice did not confirm: ${error ?? 'it was abandoned'}` : undefined,
  );
}

type Invoices = Output<'invoices'>;

/**
 * Waits until an invoice is paid, or a hold invoice has a payment for its owner to decide about. Also ends if neither
 * can happen any more.
 */
export async function followInvoice(client: Client, progress: Progress, paymentHash: string): Promise<Invoices> {
  const events = await client.events(['invoice']);
  try {
    for (;;) {
      const found = await client.invoices({ paymentHash });
      const [invoice] = found.invoices;
      // Some parts of a payment are no reason to act: the others may never come.
      const isWaiting =
        invoice?.status === 'open' || (invoice?.status === 'accepted' && invoice.heldMsat === undefined);
      if (!isWaiting || found.total > 1) return found;
      progress.show('waiting for the payment …');
      let event: NodeEvent | undefined;
      do event = (await events.next()).value;
      while (event?.type !== 'invoice' || ![event.paymentHash, event.ampInvoice].includes(invoice.paymentHash));
    }
  } finally {
    events.close();
    progress.clear();
  }
}
