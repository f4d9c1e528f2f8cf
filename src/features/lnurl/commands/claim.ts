import type { CommandOf } from '../../../cli/command.ts';
import { noteInbound } from '../../../cli/commands/payments.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { showing } from '../../../cli/follow.ts';
import { renderResolvedInvoice } from '../../../cli/render/payments.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { readLnurl } from '../../../common/input/lnurl.ts';
import { harmless } from '../../../common/text.ts';
import type { Output } from '../../../sdk/client/client.ts';

function briefClaim(claim: Output<'claim'>): string {
  const { status, host, amountMsat = 0n, receivedMsat = 0n, liquidityFeeMsat, offeredMsat, paymentHash } = claim;
  if (status !== 'paid') return harmless(`Sent ${host} an invoice of ${formatMsat(amountMsat)}: ${paymentHash}`);
  const fee = liquidityFeeMsat ? `, after ${formatMsat(liquidityFeeMsat)} for a new channel` : '';
  return [
    `Received ${formatMsat(receivedMsat)} from ${host}${fee}.`,
    ...(amountMsat < offeredMsat ? [`That is a part of the ${formatMsat(offeredMsat)} that the link offered.`] : []),
    `\`runnel invoices ${paymentHash.slice(0, 16)}\` shows the payment.`,
  ]
    .map(harmless)
    .join('\n');
}

export const claim: CommandOf<'claim'> = {
  text: renderResolvedInvoice,
  brief: briefClaim,
  answer({ client, progress, input }) {
    const text = `claiming from ${readLnurl(input.link).url.host}, and waiting for the payment …`;
    return showing(progress, text, () => client.claim(input));
  },
  after(output, call) {
    const { status, problem, paymentHash } = output;
    if (status === 'paid') return;
    if (status === 'canceled' || status === 'expired')
      throw new NotDoneError(exitStatus.failed, 'invoice_not_paid', `the invoice was not paid: it is ${status}`);
    noteInbound(output, call);
    const message = `the payment has not arrived yet${problem === undefined ? '' : `: ${problem}`}`;
    const hint =
      `the invoice stays open, and the server may still pay it: \`runnel invoices ${paymentHash.slice(0, 16)} --wait\` ` +
      'waits for that, and repeating this command sends the same invoice again';
    throw new NotDoneError(exitStatus.inFlight, 'claim_unpaid', message, hint);
  },
};
