/**
 * Lists all methods of the API. The server's routes, the OpenAPI description, the typed client, the CLI's verbs and the
 * interface that the node implements all derive from this table.
 */
import type { z } from 'zod';
import type { Hangup } from '../common/hangup.ts';
import { auditMethods } from '../features/audit/contract.ts';
import { backupMethods } from './contract/backup.ts';
import { booksMethods } from '../features/accounting/contract.ts';
import { channelsMethods } from './contract/channels.ts';
import { coldMethods } from '../features/cold/contract.ts';
import { decodeMethods } from './contract/decode.ts';
import { doctorMethods } from './contract/doctor.ts';
import { failoverMethods } from './contract/failover.ts';
import { feeEstimatesMethods } from './contract/fee-estimates.ts';
import { feedMethods } from './contract/feed.ts';
import { forwardsMethods } from './contract/forwards.ts';
import { graphMethods } from './contract/graph.ts';
import { holdInvoicesMethods } from './contract/hold-invoices.ts';
import { invoicesMethods } from './contract/invoices.ts';
import { journalSurveyMethods } from './contract/journal-survey.ts';
import { keepHtlcsMethods } from './contract/keep-htlcs.ts';
import { labelsMethods } from './contract/labels.ts';
import { liquiditySalesMethods } from '../features/selling/contract.ts';
import { liquidityMethods } from '../features/buying/contract.ts';
import { mailMethods } from '../features/mail/contract.ts';
import { messagesMethods } from './contract/messages.ts';
import { momentsMethods } from './contract/moments.ts';
import { nodeMethods } from './contract/node.ts';
import { nwcMethods } from '../features/nwc/contract.ts';
import { offersMethods } from './contract/offers.ts';
import { onionMethods } from './contract/onion.ts';
import { openingsMethods } from './contract/openings.ts';
import { ordersMethods } from './contract/orders.ts';
import { overviewMethods } from './contract/overview.ts';
import { payerProofMethods } from './contract/payer-proof.ts';
import { paymentEstimatesMethods } from './contract/payment-estimates.ts';
import { paymentsMethods } from './contract/payments.ts';
import { peerBackupsMethods } from './contract/peer-backups.ts';
import { peersMethods } from './contract/peers.ts';
import { pendingMethods } from './contract/pending.ts';
import { probesMethods } from './contract/probes.ts';
import { purchasesMethods } from './contract/purchases.ts';
import { quiescenceMethods } from './contract/quiescence.ts';
import { ratesMethods } from './contract/rates.ts';
import { receivableMethods } from './contract/receivable.ts';
import { receiveMethods } from './contract/receive.ts';
import { refundsMethods } from './contract/refunds.ts';
import { routesMethods } from './contract/routes.ts';
import { salesMethods } from './contract/sales.ts';
import { searchMethods } from './contract/search.ts';
import { sequenceMethods } from './contract/sequence.ts';
import { splicesMethods } from './contract/splices.ts';
import { streamsMethods } from './contract/streams.ts';
import { tipsMethods } from './contract/tips.ts';
import { tokensMethods } from './contract/tokens.ts';
import { towerMethods } from '../features/tower/contract.ts';
import { towersMethods } from './contract/towers.ts';
import { walletMethods } from './contract/wallet.ts';
import { webhooksMethods } from '../features/webhooks/contract.ts';
import type { Token } from './tokens/token.ts';

/** The methods in the order in which the OpenAPI description lists them. */
export const contract = {
  ...nodeMethods,
  ...overviewMethods,
  ...doctorMethods,
  ...failoverMethods,
  ...walletMethods,
  ...peersMethods,
  ...channelsMethods,
  ...openingsMethods,
  ...coldMethods,
  ...splicesMethods,
  ...liquidityMethods,
  ...quiescenceMethods,
  ...feeEstimatesMethods,
  ...momentsMethods,
  ...journalSurveyMethods,
  ...sequenceMethods,
  ...searchMethods,
  ...auditMethods,
  ...pendingMethods,
  ...booksMethods,
  ...backupMethods,
  ...peerBackupsMethods,
  ...towersMethods,
  ...towerMethods,
  ...invoicesMethods,
  ...decodeMethods,
  ...paymentsMethods,
  ...onionMethods,
  ...paymentEstimatesMethods,
  ...payerProofMethods,
  ...holdInvoicesMethods,
  ...ordersMethods,
  ...receivableMethods,
  ...ratesMethods,
  ...offersMethods,
  ...receiveMethods,
  ...purchasesMethods,
  ...salesMethods,
  ...refundsMethods,
  ...streamsMethods,
  ...tipsMethods,
  ...labelsMethods,
  ...feedMethods,
  ...webhooksMethods,
  ...probesMethods,
  ...routesMethods,
  ...forwardsMethods,
  ...keepHtlcsMethods,
  ...graphMethods,
  ...mailMethods,
  ...messagesMethods,
  ...nwcMethods,
  ...liquiditySalesMethods,
  ...tokensMethods,
};

export type Contract = typeof contract;
export type MethodName = keyof Contract;
export const methodNames = Object.keys(contract) as readonly MethodName[];

/** The methods that are verbs of the command line too. */
export type VerbName = {
  [Name in MethodName]: Contract[Name]['cli'] extends undefined ? never : Name;
}[MethodName];
export const verbNames = methodNames.filter((name): name is VerbName => contract[name].cli !== undefined);

/** A method's input and output as the node and the client see them: amounts are bigint. */
export type Input<Name extends MethodName> = z.output<Contract[Name]['input']>;
export type Output<Name extends MethodName> = z.output<Contract[Name]['output']>;

/**
 * The whole API with one function for each method, as the server answers it. `caller` is the token with limits that
 * asks. It is undefined for the token that may do all. `hangup` tells when nobody waits for the answer any more.
 */
export type Api = {
  [Name in MethodName]: (input: Input<Name>, caller?: Token, hangup?: Hangup) => Promise<Output<Name>>;
};

/** The part of the API that a daemon's tower implements. */
export type TowerApi = Pick<Api, keyof typeof towerMethods>;

/**
 * The part of the API that the node implements. Its input is valid by the contract's schema. A function rejects with a
 * `RunnelError`, or with an `ApiError` (src/api/errors.ts) if the HTTP status or the hint matters. Any other error is a
 * bug, and the server answers it as an internal error.
 *
 * `pay`, `keysend`, `refund`, `rebalance` and `probe` may resolve as soon as the payment or probe is on disk and in
 * flight. The server holds the request until a `payment` or `probe` event reports the end. The daemon around the node
 * answers `stop`, `debuglevel` and `doctor`, and completes `getinfo`.
 */
export type NodeApi = Omit<Api, 'stop' | 'debuglevel' | 'doctor' | 'getinfo' | keyof TowerApi> & {
  getinfo(input: Input<'getinfo'>, caller?: Token): Promise<Omit<Output<'getinfo'>, 'version' | 'apiPort' | 'remote'>>;
};
