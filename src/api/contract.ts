/**
 * Lists all methods of the API. The server's routes, the OpenAPI description, the typed client, the CLI's verbs and the
 * interface that the node implements all derive from this table.
 */
import type { z } from 'zod';
import { backupMethods } from './contract/backup.ts';
import { channelsMethods } from './contract/channels.ts';
import { decodeMethods } from './contract/decode.ts';
import { doctorMethods } from './contract/doctor.ts';
import { failoverMethods } from './contract/failover.ts';
import { feeEstimatesMethods } from './contract/fee-estimates.ts';
import { feedMethods } from './contract/feed.ts';
import { forwardsMethods } from './contract/forwards.ts';
import { graphMethods } from './contract/graph.ts';
import { holdInvoicesMethods } from './contract/hold-invoices.ts';
import { hooksMethods } from './contract/hooks.ts';
import { invoicesMethods } from './contract/invoices.ts';
import { labelsMethods } from './contract/labels.ts';
import { manualPaymentsMethods } from './contract/manual-payments.ts';
import { messagesMethods } from './contract/messages.ts';
import { momentsMethods } from './contract/moments.ts';
import { nodeMethods } from './contract/node.ts';
import { offersMethods } from './contract/offers.ts';
import { openingsMethods } from './contract/openings.ts';
import { ordersMethods } from './contract/orders.ts';
import { overviewMethods } from './contract/overview.ts';
import { payerProofMethods } from './contract/payer-proof.ts';
import { paymentEstimatesMethods } from './contract/payment-estimates.ts';
import { paymentsMethods } from './contract/payments.ts';
import { peersMethods } from './contract/peers.ts';
import { pendingMethods } from './contract/pending.ts';
import { probesMethods } from './contract/probes.ts';
import { purchasesMethods } from './contract/purchases.ts';
import { ratesMethods } from './contract/rates.ts';
import { receivableMethods } from './contract/receivable.ts';
import { receiveMethods } from './contract/receive.ts';
import { refundsMethods } from './contract/refunds.ts';
import { routesMethods } from './contract/routes.ts';
import { searchMethods } from './contract/search.ts';
import { sequenceMethods } from './contract/sequence.ts';
import { splicesMethods } from './contract/splices.ts';
import { streamsMethods } from './contract/streams.ts';
import { suggestionsMethods } from './contract/suggestions.ts';
import { tipsMethods } from './contract/tips.ts';
import { tokensMethods } from './contract/tokens.ts';
import { towersMethods } from './contract/towers.ts';
import { walletMethods } from './contract/wallet.ts';
import type { Answers } from './method.ts';
import type { Token } from './tokens/token.ts';

/** The core's methods. `src/features/all/contract.ts` adds those of the features. */
export const coreContract = {
  ...nodeMethods,
  ...overviewMethods,
  ...doctorMethods,
  ...failoverMethods,
  ...walletMethods,
  ...peersMethods,
  ...channelsMethods,
  ...openingsMethods,
  ...splicesMethods,
  ...feeEstimatesMethods,
  ...momentsMethods,
  ...sequenceMethods,
  ...searchMethods,
  ...pendingMethods,
  ...backupMethods,
  ...towersMethods,
  ...invoicesMethods,
  ...decodeMethods,
  ...paymentsMethods,
  ...paymentEstimatesMethods,
  ...payerProofMethods,
  ...holdInvoicesMethods,
  ...ordersMethods,
  ...receivableMethods,
  ...ratesMethods,
  ...offersMethods,
  ...receiveMethods,
  ...purchasesMethods,
  ...refundsMethods,
  ...streamsMethods,
  ...tipsMethods,
  ...labelsMethods,
  ...feedMethods,
  ...probesMethods,
  ...manualPaymentsMethods,
  ...routesMethods,
  ...forwardsMethods,
  ...hooksMethods,
  ...graphMethods,
  ...suggestionsMethods,
  ...messagesMethods,
  ...tokensMethods,
};

export type CoreContract = typeof coreContract;

/** A method's input and output as the node and the client see them: amounts are bigint. */
export type Input<Name extends keyof CoreContract> = z.output<CoreContract[Name]['input']>;
export type Output<Name extends keyof CoreContract> = z.output<CoreContract[Name]['output']>;

/**
 * The part of the API that the node implements. Its input is valid by the contract's schema. A function rejects with a
 * `RunnelError`, or with an `ApiError` (src/api/errors.ts) if the HTTP status or the hint matters. Any other error is a
 * bug, and the server answers it as an internal error.
 *
 * A method with `waitsFor` may resolve as soon as the payment or probe is on disk and in
 * flight. The server holds the request until a `payment` or `probe` event reports the end. The daemon around the node
 * answers `stop`, `debuglevel` and `doctor`, and completes `getinfo`.
 */
export type NodeApi = Omit<Answers<CoreContract>, 'stop' | 'debuglevel' | 'doctor' | 'getinfo'> & {
  getinfo(input: Input<'getinfo'>, caller?: Token): Promise<Omit<Output<'getinfo'>, 'version' | 'apiPort' | 'remote'>>;
};
