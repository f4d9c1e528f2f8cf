/** Says what would have made a failed opening work. A channel's own reason is stored, so the advice goes into the hint. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { maxOf, minOf, sumOf, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { feeFor, transactionWeight } from '../../../bitcoin/wallet/coin-selection.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import { formatSat } from '../../../common/amounts.ts';
import { OpenError, type OpenRequest } from '../../../lightning/channels/opening/channel-opener.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError, hintOf, kindOf } from '../../errors.ts';
import { FUNDING_SCRIPT, fundingFeeSat, termsOf } from './open-plan.ts';

/** Each dry run reveals one limit: the balance, the fee reserve, the weight, or the fee of another input. */
const MAX_DRY_RUNS = 5;

/** Connects to the peers. Throws `open_peer_offline` with the reason for each peer that cannot be reached. */
export async function connectAll({ peers }: ApiNode, nodeIds: readonly NodeId[]): Promise<void> {
  const results = await Promise.allSettled(
    nodeIds.map(async (nodeId) => peers.isApart(nodeId) || peers.connect(nodeId)),
  );
  const offline = nodeIds.flatMap((nodeId, index) => {
    const result = results[index];
    const error: unknown = result?.status === 'rejected' ? result.reason : undefined;
    return peers.isUp(nodeId) ? [] : { nodeId, error: error instanceof RunnelError ? error : undefined };
  });
  const [first] = offline;
  if (first === undefined) return;
  const reasons = offline.map(({ nodeId, error }) => {
    const reason = peers.isApart(nodeId) ? 'you have disconnected it' : (error?.message ?? 'the connection has ended');
    return `${nodeId} is not connected: ${reason}`;
  });
  const error = new OpenError('open_peer_offline', reasons.join('; '), { peers: offline.map(({ nodeId }) => nodeId) });
  throw withHint(error, (first.error && hintOf(first.error)) ?? `connect first: \`runnel connect ${first.nodeId}\``);
}

/** Adds a hint to the error of an opening if a dry run shows that the wallet cannot fund it, whatever else went wrong. */
export function withFundingAdvice(node: ApiNode, requests: readonly OpenRequest[], error: unknown): unknown {
  if (!(error instanceof OpenError) || error.code !== 'open_failed' || hintOf(error) !== undefined) return error;
  const advice = requests[0]?.choice
    ? choiceAdvice(node, requests)
    : node.reserve.withNewChannels(requests.length, () => fundingAdvice(node, requests));
  return advice === undefined ? error : withHint(error, advice);
}

const withHint = (error: OpenError, hint: string): ApiError =>
  new ApiError(kindOf(error), error.code, error.message, { details: error.details, hint });

function choiceAdvice(node: ApiNode, requests: readonly OpenRequest[]): string | undefined {
  try {
    fundingFeeSat(
      node,
      requests.map(({ amountSat }) => amountSat),
      termsOf(requests),
    );
    return undefined;
  } catch (error) {
    if (error instanceof WalletError) return error.message;
    throw error;
  }
}

function fundingAdvice(node: ApiNode, requests: readonly OpenRequest[]): string | undefined {
  const { wallet, reserve, options } = node;
  const wantedSat = sumOf(requests.map(({ amountSat }) => amountSat));
  const feeratePerKw = Math.max(...requests.map(({ fundingFeeratePerKw }) => fundingFeeratePerKw));
  const largestSat = largestFunding(node, requests, wantedSat, feeratePerKw);
  if (largestSat === undefined || largestSat === wantedSat) return undefined;
  const { minFundingSatoshis, maxFundingSatoshis } = options.channelPolicy;
  const count = BigInt(requests.length);
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = wallet.balance();
  const reserveSat = reserve.neededSat();
  // The deposit is one more input, and the change that holds the reserve counts less the fee for spending it.
  const inputs = 1 + (largestSat > 0n ? 0 : wallet.listUnspent().length);
  const lengths = [FUNDING_SCRIPT, ...requests].map(() => FUNDING_SCRIPT.length);
  const feeSat =
    feeFor(transactionWeight(inputs, lengths), feeratePerKw) + feeFor(transactionWeight(1, []), reserve.feeratePerKw);
  const missingSat = wantedSat + feeSat - (largestSat > 0n ? largestSat : minOf(confirmedSat - reserveSat, 0n));
  const waiting = Object.entries({
    unconfirmed: unconfirmedSat,
    'reserved for other transactions': reservedSat,
    immature: immatureSat,
    frozen: wallet.frozenSat(),
  })
    .filter(([, amountSat]) => amountSat > 0n)
    .map(([what, amountSat]) => `${formatSat(amountSat)} is ${what}`);
  const smaller =
    largestSat < count * minFundingSatoshis
      ? ''
      : `open at most ${formatSat(minOf(largestSat, count * maxFundingSatoshis))}${count > 1n ? ' in total' : ''}, or `;
  return (
    `${smaller}deposit ${formatSat(missingSat)} more to an address from \`runnel newaddress\` and wait for a ` +
    `confirmation (the wallet also keeps ${[`${formatSat(reserveSat)} for closing fees`, ...waiting].join('; ')})`
  );
}

/**
 * Returns the largest total, up to `wantedSat`, for which a dry run builds a funding transaction. Returns 0 if there is
 * none, and undefined if the wallet refuses for a reason other than the amount.
 */
function largestFunding(
  { wallet }: ApiNode,
  requests: readonly OpenRequest[],
  wantedSat: Sat,
  feeratePerKw: number,
): Sat | undefined {
  const count = BigInt(requests.length);
  const needsChange = requests.some(({ isZeroConf }) => isZeroConf === true);
  let totalSat = wantedSat;
  for (let run = 0; run < MAX_DRY_RUNS && totalSat > 0n; run++) {
    const shareOf = (index: number): Sat => totalSat / count + (index === 0 ? totalSat % count : 0n);
    const outputs = requests.map((_, index) => ({ script: FUNDING_SCRIPT, amountSat: shareOf(index) }));
    try {
      wallet.dryRun(() => wallet.fundTransaction({ outputs, feeratePerKw, needsChange, reference: 'open advice' }));
      return totalSat;
    } catch (error) {
      if (!(error instanceof WalletError)) throw error;
      const { sendableSat, neededSat, availableSat } = error.details as Partial<Record<string, Sat>>;
      if (sendableSat !== undefined) totalSat = minOf(sendableSat, totalSat - 1n);
      else if (neededSat !== undefined && availableSat !== undefined) totalSat -= maxOf(neededSat - availableSat, 1n);
      else return run === 0 ? undefined : 0n;
    }
  }
  return 0n;
}
