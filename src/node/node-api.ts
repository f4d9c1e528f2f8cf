import { awaitingChain } from '../api/answers/awaiting-chain.ts';
import { backupApi } from '../api/answers/backup-api.ts';
import { channelsApi } from '../api/answers/channels/channels-api.ts';
import { momentsApi } from '../api/answers/channels/moments-api.ts';
import { openApi } from '../api/answers/channels/open-api.ts';
import { quiescenceApi, spliceApi } from '../api/answers/channels/splice-api.ts';
import { suggestApi } from '../api/answers/channels/suggest-api.ts';
import { pendingApi } from '../api/answers/closing/pending-api.ts';
import { failoverApi } from '../api/answers/failover-api.ts';
import { feeEstimatesApi } from '../api/answers/fee-estimates-api.ts';
import { feedApi } from '../api/answers/feed-api.ts';
import { withFundsHint } from '../api/answers/funds-hints.ts';
import { graphApi } from '../api/answers/graph-api.ts';
import { hooksApi } from '../api/answers/hooks-api.ts';
import { infoApi } from '../api/answers/info-api.ts';
import { messagesApi } from '../api/answers/messages-api.ts';
import { overviewApi } from '../api/answers/overview-api.ts';
import { decodeApi } from '../api/answers/payments/decode-api.ts';
import { forwardsApi } from '../api/answers/payments/forwards-api.ts';
import { manualPaymentsApi } from '../api/answers/payments/manual-payments-api.ts';
import { offersApi } from '../api/answers/payments/offers-api.ts';
import { ordersApi } from '../api/answers/payments/orders-api.ts';
import { payApi } from '../api/answers/payments/pay-api.ts';
import { paymentsApi } from '../api/answers/payments/payments-api.ts';
import { probesApi } from '../api/answers/payments/probes-api.ts';
import { ratesApi } from '../api/answers/payments/rates-api.ts';
import { holdInvoicesApi, receivableApi, receiveApi } from '../api/answers/payments/receive-api.ts';
import { routesApi } from '../api/answers/payments/routes-api.ts';
import { sequenceApi } from '../api/answers/payments/sequence-api.ts';
import { tipsApi } from '../api/answers/payments/tips-api.ts';
import { peersApi } from '../api/answers/peers-api.ts';
import { withReserveWarnings } from '../api/answers/reserve-warnings.ts';
import { searchApi } from '../api/answers/search-api.ts';
import { withSignerHint } from '../api/answers/signer-advice.ts';
import { withSpendingKeys } from '../api/answers/spend-once.ts';
import { tokensApi } from '../api/answers/tokens-api.ts';
import { towersApi } from '../api/answers/towers-api.ts';
import { purchasesApi, salesApi } from '../api/answers/trade/purchases-api.ts';
import { streamsApi } from '../api/answers/trade/streams-api.ts';
import { transactionsApi } from '../api/answers/transactions-api.ts';
import { walletApi } from '../api/answers/wallet-api.ts';
import type { NodeApi } from '../api/contract.ts';
import { gatedApi } from './gate/gated-options.ts';
import type { Node } from './node.ts';

/** Combines the API handlers of the core and of all features. */
export function nodeApi(node: Node): NodeApi {
  const api: NodeApi = withReserveWarnings(node, {
    ...infoApi(node),
    ...overviewApi(node),
    ...withSpendingKeys(node.wallet.spendingKeys, {
      ...walletApi(node),
      ...openApi(node),
      ...spliceApi(node),
    }),
    ...transactionsApi(node),
    ...peersApi(node),
    ...channelsApi(node),
    ...quiescenceApi(node),
    ...feeEstimatesApi(node),
    ...momentsApi(node),
    ...sequenceApi(node),
    ...searchApi(node),
    ...pendingApi(node),
    ...backupApi(node),
    ...failoverApi(node),
    ...towersApi(node),
    ...graphApi(node),
    ...suggestApi(node),
    ...messagesApi(node),
    ...decodeApi(node),
    ...paymentsApi(node),
    ...payApi(node),
    ...offersApi(node),
    ...receiveApi(node, () => api),
    ...receivableApi(node),
    ...holdInvoicesApi(node),
    ...ordersApi(node),
    ...ratesApi(node),
    ...purchasesApi(node),
    ...salesApi(node),
    ...streamsApi(node),
    ...tipsApi(node),
    ...feedApi(node),
    ...probesApi(node),
    ...manualPaymentsApi(node),
    ...routesApi(node),
    ...forwardsApi(node),
    ...hooksApi(node),
    ...tokensApi(node),
  });
  const all: NodeApi = Object.assign({}, api, ...Object.values(node.features).map((feature) => feature.api));
  const advised = withErrors(node.remoteSigner?.limit(all) ?? all, (error) => {
    const explained = withFundsHint(node, error);
    return node.remoteSigner === undefined ? explained : withSignerHint(explained);
  });
  return gatedApi(awaitingChain(node.waking, advised), node.gate);
}

/** Passes the errors of all methods through `reword`. */
function withErrors(api: NodeApi, reword: (error: unknown) => unknown): NodeApi {
  const methods = Object.entries(api) as [string, (...input: unknown[]) => Promise<unknown>][];
  const wrapped = methods.map(([name, method]) => [
    name,
    async (...input: unknown[]): Promise<unknown> => {
      try {
        return await method(...input);
      } catch (error) {
        throw reword(error);
      }
    },
  ]);
  return Object.fromEntries(wrapped) as NodeApi;
}
