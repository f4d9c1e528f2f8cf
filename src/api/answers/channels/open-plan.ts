/** Tries the funding transaction of an opening before any peer hears of it. An opening and its estimate share this. */
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { LARGE_CHANNEL_SATOSHIS } from '../../../../machines/channel/policy.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { minOf, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { feeFor } from '../../../bitcoin/wallet/coin-selection.ts';
import { WalletError, type UtxoChoice } from '../../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { OpenRequest } from '../../../lightning/channels/opening/channel-opener.ts';
import { openingWeight } from '../../../lightning/channels/splicing/splice-plans.ts';
import type { ApiNode } from '../../core-parts.ts';

/** An example of the script of a funding output (P2WSH), for its length. */
export const FUNDING_SCRIPT: Uint8Array = Uint8Array.of(0, 32, ...new Uint8Array(32));

export interface FundingTerms {
  readonly feeratePerKw: number;
  readonly needsChange: boolean;
  readonly choice: UtxoChoice | undefined;
}

export const termsOf = (requests: readonly OpenRequest[]): FundingTerms => ({
  feeratePerKw: Math.max(...requests.map(({ fundingFeeratePerKw }) => fundingFeeratePerKw)),
  needsChange: requests.some(({ isZeroConf }) => isZeroConf === true),
  choice: requests[0]?.choice,
});

/** A dual-funded open pays more for a Taproot input. An estimate knows no peer, so all plans assume the higher fee. */
export const mayBeInteractive = ({ options }: Pick<ApiNode, 'options'>, numChannels: number): boolean =>
  options.dualFunding === true && numChannels === 1;

/** Returns the fee of funding channels of these amounts, with the fee reserve that they need. Throws `WalletError`. */
export function fundingFeeSat(node: ApiNode, amountsSat: readonly Sat[], terms: FundingTerms): Sat {
  const { wallet, reserve } = node;
  const isInteractive = mayBeInteractive(node, amountsSat.length);
  const outputs = amountsSat.map((amountSat) => ({ script: FUNDING_SCRIPT, amountSat }));
  return reserve.withNewChannels(outputs.length, () =>
    wallet.dryRun(() => wallet.fundTransaction({ outputs, reference: 'open plan', isInteractive, ...terms }).feeSat),
  );
}

/**
 * Returns the largest channel that the wallet, or the chosen UTXOs, can fund, and the UTXOs to fund it with. An estimate
 * has no `nodeId`. Throws `WalletError`.
 */
export function largestChannel(
  node: ApiNode,
  terms: FundingTerms,
  nodeId?: NodeId,
): { readonly amountSat: Sat; readonly choice: UtxoChoice | undefined } {
  const { wallet, reserve, peers, options } = node;
  const { minFundingSatoshis, maxFundingSatoshis } = options.channelPolicy;
  // The hint of an error must know that the smallest channel, and its fee reserve, need more than a dust limit.
  const neededSat = minFundingSatoshis + reserve.withNewChannels(1, () => reserve.neededSat()) - reserve.neededSat();
  const wanted = { neededSat, ...(terms.choice && { isChosen: true }) };
  const { transaction, outputIndexes } = reserve.withNewChannels(1, () => {
    try {
      const request = { reference: 'open plan', isInteractive: mayBeInteractive(node, 1), ...terms };
      return wallet.dryRun(() => wallet.fundAll(FUNDING_SCRIPT, request));
    } catch (error) {
      if (!(error instanceof WalletError)) throw error;
      throw new WalletError(error.code, error.message, { ...error.details, wantedSat: neededSat });
    }
  });
  const mayBeDualFunded = nodeId !== undefined && peers.canFundTogether(nodeId);
  const marginSat = mayBeDualFunded ? feeFor(openingWeight(false), terms.feeratePerKw) : 0n;
  const amountSat = (transaction.outs[outputIndexes[0] ?? 0]?.value ?? 0n) - marginSat;
  if (amountSat < minFundingSatoshis) {
    const message =
      `only ${formatSat(amountSat)} is left after the fee and the fee reserve, and the smallest channel has ` +
      `${formatSat(minFundingSatoshis)} (channel.min_funding_sat)`;
    throw new WalletError('insufficient_funds', message, { sendableSat: amountSat, ...wanted });
  }
  const mayBeLarge =
    nodeId === undefined || hasNegotiated({ features: peers.channelFeatures(nodeId) }, 'option_support_large_channel');
  const maxSat = mayBeLarge ? maxFundingSatoshis : minOf(maxFundingSatoshis, LARGE_CHANNEL_SATOSHIS - 1n);
  if (amountSat > maxSat) return { amountSat: maxSat, choice: terms.choice };
  // Coin selection might leave out a small UTXO, and then fall short of the fee reserve.
  const utxos = transaction.ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
  return { amountSat, choice: terms.choice ?? { utxos, isByOwner: false } };
}
