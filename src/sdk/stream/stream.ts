/**
 * Stream channels without a network: `import { StreamPayer, StreamPayee } from 'runnel/stream'`.
 *
 * A stream channel is one output of a transaction, in which a payer has locked coins for a payee. A payment is 73 bytes:
 * a signature over a growing total. This module makes and checks them, and the program carries them over any protocol.
 * Only funding and closing need the chain.
 *
 * @example
 *   const payer = new StreamPayer(terms, payerSecret);
 *   const payee = new StreamPayee(terms);
 *
 *   payee.receive(payer.pay(250n)).msat; // 250n
 *   payee.receive(payer.pay(1_000n)).totalMsat; // 1250n
 *
 *   // After a restart, the payee goes on with what it kept, and the payer with what the payee shows it.
 *   const laterPayee = new StreamPayee(terms, payee.best);
 *   const laterPayer = new StreamPayer(terms, payerSecret);
 *   laterPayer.resume(laterPayee.best);
 *   laterPayee.receive(laterPayer.pay(5_000_000n)).totalMsat; // 5001250n
 *
 *   // Any node of the Bitcoin network takes the transaction: `bitcoin-cli sendrawtransaction <hex>`.
 *   const closing = await laterPayee.closingTransaction({ secret: payeeSecret, script, feeratePerKw: 500 });
 */
export type { StreamTerms } from '../../../machines/stream/terms.ts';
export { fundingOutput } from './funding.ts';
export type { ClosingOptions } from './closing.ts';
export { StreamError, type StreamErrorCode } from './errors.ts';
export { StreamPayee, type Received } from './stream-payee.ts';
export { StreamPayer } from './stream-payer.ts';
