import { RunnelError } from '../../../protocols/errors.ts';
import { OfferError } from '../../../protocols/offer/errors.ts';
import { encodeInvoiceError, invoiceErrorOf } from '../../../protocols/offer/invoice-error.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { PeerText } from '../../../protocols/wire/peer-text.ts';
import type { Content, Received } from '../onion-messages/types.ts';
import type { Surroundings } from './options.ts';

/** Answers a message if it has a reply path. An answer that cannot be sent is dropped: its receiver asks again. */
export function reply({ messenger, logger }: Surroundings, message: Received, content: Content): void {
  if (message.replyPath === undefined) return;
  messenger.reply(message, content).catch((error: unknown) => {
    logger[error instanceof RunnelError ? 'debug' : 'error']({ err: error }, 'could not send a BOLT 12 reply');
  });
}

/** Returns an `invoice_error` (BOLT 12, "Invoice Errors"). An `OfferError` describes only the other node's message. */
export const refusal = (reason: PeerText | OfferError): Content => ({
  type: CONTENT_TYPES.invoiceError,
  value: encodeInvoiceError(reason instanceof OfferError ? invoiceErrorOf(reason) : { error: reason }),
});

/** Returns what `read` makes of a message. If that breaks a rule of BOLT 12, its sender is told which. */
export function readOrRefuse<T>(surroundings: Surroundings, message: Received, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof OfferError)) throw error;
    reply(surroundings, message, refusal(error));
    return undefined;
  }
}
