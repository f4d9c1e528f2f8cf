/** The commands that pay or are paid, and do more than print an answer. */
import { InvalidArgumentError } from 'commander';
import { ApiError } from '../../api/errors.ts';
import { isInvoice } from '../../common/input/payment-code.ts';
import { harmless } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import type { Call, CommandOf } from '../command.ts';
import { csv } from '../csv/option.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import { followInvoice, followPayment, showing } from '../follow.ts';
import { renderOffer } from '../render/offers.ts';
import {
  briefOutcome,
  briefRefund,
  hopIds,
  renderEvidence,
  renderInvoices,
  renderOutcome,
  renderRefund,
  renderRoutes,
} from '../render/payments.ts';
import { briefProbe, renderProbeOutcome } from '../render/probes.ts';
import { jitNote } from '../render/providers.ts';

const paying = {
  text: renderOutcome,
  brief: briefOutcome,
  nodeIds: hopIds,
  evidence: renderEvidence,
  after: checkPayment,
};

export const pay: CommandOf<'pay'> = {
  ...paying,
  link: { field: 'invoice', way: 'lightning' },
  async answer({ client, progress, input }) {
    const { invoice } = input;
    // The hash serves only the progress line. If a link's invoice is invalid, the node still tries the other ways.
    const decoded =
      progress.isShown && isInvoice(invoice) ? await client.decode({ invoice }).catch(() => undefined) : undefined;
    return followPayment(client, progress, decoded?.paymentHash, () => client.pay(input));
  },
  after(payment, call) {
    checkPayment(payment, call);
    if (payment.alreadyPaid === true)
      call.note(
        `This invoice was paid before. Nothing was sent now.${payment.amp ? ' To pay it once more, add --again.' : ''}\n`,
      );
  },
};

export const keysend: CommandOf<'keysend'> = {
  ...paying,
  answer: ({ client, progress, input }) => showing(progress, 'paying …', () => client.keysend(input)),
};

export const payhash: CommandOf<'payhash'> = {
  ...paying,
  answer: ({ client, progress, input }) =>
    followPayment(client, progress, input.paymentHash, () => client.payhash(input)),
  after(payment, call) {
    const { status, failure } = payment;
    const isRefused = status === 'failed' && failure?.code === 'incorrect_or_unknown_payment_details';
    if (!isRefused || call.input.paymentSecret !== undefined) return checkPayment(payment, call);
    const hint = 'most payees demand the payment secret of their invoice: add --secret';
    throw new NotDoneError(exitStatus.failed, failure.code, 'the payee refused the payment', hint);
  },
};

export const sendroute: CommandOf<'sendroute'> = {
  ...paying,
  answer: ({ client, progress, input }) => showing(progress, 'paying …', () => client.sendroute(input)),
  after(payment, call) {
    const failure = payment.attempts[payment.attempt]?.failure;
    if (payment.status !== 'inFlight' || failure === undefined) return checkPayment(payment, call);
    const hint = 'other parts are still in flight; send this part again over another route';
    throw new NotDoneError(exitStatus.failed, failure.code, `the part failed: ${failure.message}`, hint);
  },
};

export const rebalance: CommandOf<'rebalance'> = {
  ...paying,
  answer: ({ client, progress, input }) => showing(progress, 'paying …', () => client.rebalance(input)),
};

export const refund: CommandOf<'refund'> = {
  ...paying,
  text: renderRefund,
  brief: briefRefund,
  link: { field: 'invoice', way: 'lightning', instead: 'but a refund pays all that is left, or what --amount allows' },
  async answer({ client, progress, input }) {
    const { paymentHash } = await client.decode({ invoice: input.invoice });
    return followPayment(client, progress, paymentHash, () => client.refund(input));
  },
};

export const probe: CommandOf<'probe'> = {
  text: renderProbeOutcome,
  brief: briefProbe,
  nodeIds: hopIds,
  evidence: renderEvidence,
  link: { field: 'target', way: 'lightning' },
  answer: ({ client, progress, input }) => showing(progress, 'probing …', () => client.probe(input)),
  after: checkProbe,
};

export const route: CommandOf<'route'> = {
  text: renderRoutes,
  nodeIds: ({ routes }) => routes.flatMap(({ hops }) => hops.map(({ nodeId }) => nodeId)),
  answer: ({ client, input }) =>
    client.route(input).catch((error: unknown) => {
      throw input.why === true ? withEvidence(error) : error;
    }),
};

export const invoices: CommandOf<'invoices'> = {
  text: renderInvoices,
  options: {
    wait: {
      help: 'Wait until the invoice named is paid, or accepted if it is a hold invoice',
      async run({ client, progress, input: { paymentHash }, qr, print, printQr }) {
        if (paymentHash === undefined)
          throw new UsageError(
            '--wait: expected the payment hash of one invoice',
            'runnel invoices <payment hash> --wait',
          );
        if (qr !== undefined) await printQr(await client.invoices({ paymentHash }));
        const found = await followInvoice(client, progress, paymentHash);
        print('invoices', found);
        checkInvoice(found);
      },
    },
    csv,
  },
};

export const offer: CommandOf<'offer'> = {
  text: renderOffer,
  after: noteInbound,
  options: { description: { value: 'description', help: 'The same as the argument' } },
  arrange: (given, { options }) => ({ ...given, ...options }),
  read: {
    // As in Core Lightning, `any` leaves the amount to the payer, so that a description can follow.
    amountMsat(text, usual) {
      if (/^any$/i.test(text.trim())) return undefined;
      if (/[0-9]/.test(text)) return usual(text);
      throw new InvalidArgumentError(
        'Expected an amount in sat, or `any` to let the payer choose. The description follows it.',
      );
    },
  },
};

/** Says if the payment of a new invoice buys a channel, or may not arrive. */
export function noteInbound(
  {
    jit,
    inboundWarning,
    addressWarning,
    depositNote,
  }: Pick<Output<'receive'>, 'jit' | 'inboundWarning' | 'addressWarning' | 'depositNote'>,
  { note }: Call<unknown>,
): void {
  if (jit !== undefined) note(jitNote(jit));
  if (inboundWarning !== undefined) note(`Warning: ${harmless(inboundWarning)}.\n`);
  if (depositNote !== undefined) note(`Note: ${harmless(depositNote)}.\n`);
  if (addressWarning !== undefined) note(`Warning: ${harmless(addressWarning)}.\n`);
}

/** Adds the evidence to the message of an error that has some. */
function withEvidence(error: unknown): unknown {
  if (!(error instanceof ApiError) || typeof error.details.why !== 'string') return error;
  const { kind, code, message, details, hint } = error;
  return new ApiError(kind, code, `${message}\n${error.details.why}`, { details, ...(hint !== undefined && { hint }) });
}

function checkPayment(payment: Output<'payment'>, { options }: Call<unknown>): void {
  const { status, failure, paymentHash } = payment;
  if (status === 'failed') {
    throw new NotDoneError(
      exitStatus.failed,
      failure?.code ?? 'payment_failed',
      `the payment failed: ${failure?.message ?? 'no reason is known'}`,
      options.why === true || renderEvidence(payment) === ''
        ? undefined
        : `\`runnel payment ${paymentHash.slice(0, 16)} --why\` shows the evidence`,
    );
  }
  if (status === 'inFlight') {
    const hint = `do not pay again yet; \`runnel payment ${paymentHash}\` shows the result`;
    throw new NotDoneError(exitStatus.inFlight, 'payment_in_flight', 'the payment is still in flight', hint);
  }
}

/**
 * Throws unless a payment would arrive. The exit status says whether it would fail, or whether that is not known yet.
 */
function checkProbe({ status, failure, held, paymentHash }: Output<'probe'>): void {
  if (status === 'failed') {
    const reason = failure?.message ?? 'no reason is known';
    throw new NotDoneError(exitStatus.failed, failure?.code ?? 'probe_failed', `a payment would not arrive: ${reason}`);
  }
  if (status === 'inFlight') {
    const where = held?.text ?? 'the probe got no answer yet';
    const hint = `nothing is paid in any case; \`runnel probes ${paymentHash}\` shows the result`;
    throw new NotDoneError(
      exitStatus.inFlight,
      'probe_in_flight',
      `it is not known yet whether a payment would arrive: ${where}`,
      hint,
    );
  }
}

/** Throws if nobody can pay the invoice any more that the user waited for. */
function checkInvoice({ invoices: [invoice], total }: Output<'invoices'>): void {
  // An AMP invoice stays open, and is followed by its payments.
  if (total > 1 || invoice?.status === 'paid' || invoice?.status === 'accepted') return;
  const message = `the invoice was not paid: it is ${invoice?.status}`;
  throw new NotDoneError(exitStatus.failed, 'invoice_not_paid', message);
}
