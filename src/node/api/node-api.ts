import type { NodeApi } from '../../api/contract.ts';
import { gatedApi } from '../gate/gated-options.ts';
import type { Node } from '../node.ts';
import { awaitingChain } from './awaiting-chain.ts';
import { backupApi } from './backup-api.ts';
import { booksApi } from './books-api.ts';
import { auditApi } from './channels/audit-api.ts';
import { channelsApi } from './channels/channels-api.ts';
import { journalSurveyApi } from './channels/journal-survey-api.ts';
import { momentsApi } from './channels/moments-api.ts';
import { openApi } from './channels/open-api.ts';
import { quiescenceApi } from './channels/quiescence-api.ts';
import { spliceApi } from './channels/splice-api.ts';
import { pendingApi } from './closing/pending-api.ts';
import { coldApi } from './cold-api.ts';
import { failoverApi } from './failover-api.ts';
import { feeEstimatesApi } from './fee-estimates-api.ts';
import { feedApi } from './feed-api.ts';
import { graphApi } from './graph-api.ts';
import { infoApi } from './info-api.ts';
import { liquidityApi } from './liquidity-api.ts';
import { liquiditySalesApi } from './liquidity-sales-api.ts';
import { mailApi } from './mail-api.ts';
import { messagesApi } from './messages-api.ts';
import { nwcApi } from './nwc-api.ts';
import { overviewApi } from './overview-api.ts';
import { decodeApi } from './payments/decode-api.ts';
import { forwardsApi } from './payments/forwards-api.ts';
import { holdInvoicesApi } from './payments/hold-invoices-api.ts';
import { keepHtlcsApi } from './payments/keep-htlcs-api.ts';
import { offersApi } from './payments/offers-api.ts';
import { ordersApi } from './payments/orders-api.ts';
import { payApi } from './payments/pay-api.ts';
import { payerProofApi } from './payments/payer-proof-api.ts';
import { paymentEstimatesApi } from './payments/payment-estimates-api.ts';
import { paymentsApi } from './payments/payments-api.ts';
import { probesApi } from './payments/probes-api.ts';
import { ratesApi } from './payments/rates-api.ts';
import { receivableApi } from './payments/receivable-api.ts';
import { receiveApi } from './payments/receive-api.ts';
import { refundsApi } from './payments/refunds-api.ts';
import { routesApi } from './payments/routes-api.ts';
import { sequenceApi } from './payments/sequence-api.ts';
import { tipsApi } from './payments/tips-api.ts';
import { peerBackupsApi } from './peer-backups-api.ts';
import { peersApi } from './peers-api.ts';
import { withReserveWarnings } from './reserve-warnings.ts';
import { searchApi } from './search-api.ts';
import { withSpendingKeys } from './spend-once.ts';
import { tokensApi } from './tokens-api.ts';
import { towersApi } from './towers-api.ts';
import { peerStreamsApi } from './trade/peer-streams-api.ts';
import { purchasesApi } from './trade/purchases-api.ts';
import { salesApi } from './trade/sales-api.ts';
import { streamsApi } from './trade/streams-api.ts';
import { transactionsApi } from './transactions-api.ts';
import { walletApi } from './wallet-api.ts';
import { webhooksApi } from './webhooks-api.ts';

/** All methods of the API for one node. A server offers them over HTTP; tests call them directly. */
export function nodeApi(node: Node): NodeApi {
  const api: NodeApi = withReserveWarnings(node, {
    ...infoApi(node),
    ...overviewApi(node),
    ...withSpendingKeys(node.wallet.spendingKeys, {
      ...walletApi(node),
      ...openApi(node),
      ...spliceApi(node),
      ...liquidityApi(node),
    }),
    ...coldApi(node),
    ...transactionsApi(node),
    ...peersApi(node),
    ...channelsApi(node),
    ...quiescenceApi(node),
    ...feeEstimatesApi(node),
    ...momentsApi(node),
    ...journalSurveyApi(node),
    ...sequenceApi(node),
    ...searchApi(node),
    ...auditApi(node),
    ...pendingApi(node),
    ...booksApi(node),
    ...backupApi(node),
    ...failoverApi(node),
    ...peerBackupsApi(node),
    ...towersApi(node),
    ...graphApi(node),
    ...mailApi(node),
    ...messagesApi(node),
    ...nwcApi(node),
    ...decodeApi(node),
    ...paymentsApi(node),
    ...payApi(node),
    ...paymentEstimatesApi(node),
    ...offersApi(node),
    ...receiveApi(node, () => api),
    ...receivableApi(node),
    ...holdInvoicesApi(node),
    ...ordersApi(node),
    ...ratesApi(node),
    ...purchasesApi(node),
    ...salesApi(node),
    ...liquiditySalesApi(node),
    ...payerProofApi(node),
    ...refundsApi(node),
    ...streamsApi(node),
    ...peerStreamsApi(node),
    ...tipsApi(node),
    ...feedApi(node),
    ...webhooksApi(node),
    ...probesApi(node),
    ...routesApi(node),
    ...forwardsApi(node),
    ...keepHtlcsApi(node),
    ...tokensApi(node),
  });
  return gatedApi(awaitingChain(node.waking, api), node.gate);
}
