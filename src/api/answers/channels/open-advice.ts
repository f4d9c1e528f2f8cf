/** Says what would have made a failed opening work. A channel's own reason is stored, so the advice goes into the hint. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { maxOf, minOf, sumOf, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { feeFor, INPUT_WEIGHT, transactionWeight } from '../../../bitcoin/wallet/coin-selection.ts';
import { WalletError } from '../../../bitcoin/wallet/errors.ts';
import { formatSat } from '../../../common/amounts.ts';
import { OpenError, type OpenRequest } from '../../../lightning/channels/opening/channel-opener.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError, hintOf, kindOf } from '../../errors.ts';
import { depositHint, fundsDetails } from '../funds-hints.ts';
import { comingSat, explainFunds } from '../unspendable.ts';
import { FUNDING_SCRIPT, fundingFeeSat, mayBeInteractive, termsOf, type FundingTerms } from './open-plan.ts';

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
  if (requests[0]?.choice !== undefined) {
    const advice = choiceAdvice(node, requests);
    return advice === undefined ? error : withHint(error, advice);
  }
  const wanted = { ...termsOf(requests), totalSat: sumOf(requests.map(({ amountSat }) => amountSat)) };
  const advice = fundingAdvice(node, { ...wanted, numChannels: requests.length });
  return advice === undefined ? error : withHint(error, advice.hint, advice.details);
}

/** Throws if the wallet can fund the channels only once its unconfirmed deposits confirm. `open --wait` then waits. */
export function checkDepositAwaited(
  node: ApiNode,
  givenSat: Sat | undefined,
  numChannels: number,
  feeratePerKw: number,
): void {
  if (node.wallet.deposits.totalSat() === 0n) return;
  const totalSat = givenSat ?? node.options.channelPolicy.minFundingSatoshis;
  const advice = fundingAdvice(node, { totalSat, numChannels, feeratePerKw, needsChange: false });
  if (advice?.details.awaitsDeposit !== true) return;
  try {
    const amountsSat = Array<Sat>(numChannels).fill(totalSat / BigInt(numChannels));
    fundingFeeSat(node, amountsSat, { feeratePerKw, needsChange: false, choice: undefined });
  } catch (error) {
    throw error instanceof WalletError ? withHint(error, advice.hint, advice.details) : error;
  }
}

const withHint = (error: RunnelError, hint: string, details?: Record<string, unknown>): ApiError =>
  new ApiError(kindOf(error), error.code, error.message, { details: { ...error.details, ...details }, hint });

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

interface Wanted extends Pick<FundingTerms, 'feeratePerKw' | 'needsChange'> {
  readonly totalSat: Sat;
  readonly numChannels: number;
}

interface Advice {
  readonly hint: string;
  readonly details: Record<string, unknown>;
}

const fundingAdvice = (node: ApiNode, wanted: Wanted): Advice | undefined =>
  node.reserve.withNewChannels(wanted.numChannels, () => {
    const largestSat = largestFunding(node, wanted);
    return largestSat === undefined || largestSat === wanted.totalSat ? undefined : shortfall(node, wanted, largestSat);
  });

function shortfall(node: ApiNode, { totalSat, numChannels, feeratePerKw }: Wanted, largestSat: Sat): Advice {
  const { wallet, reserve, options } = node;
  const { minFundingSatoshis, maxFundingSatoshis } = options.channelPolicy;
  const count = BigInt(numChannels);
  const reserveSat = reserve.neededSat();
  // `largestSat` has counted the change.
  const causes = explainFunds(node, feeratePerKw).filter(
    ({ cause }) => cause !== 'reserve' && (cause !== 'change' || largestSat === 0n),
  );
  const nowSat = largestSat > 0n ? largestSat : minOf(wallet.balance().confirmedSat - reserveSat, 0n);
  // The deposit is one more input, and the change that holds the reserve counts less the fee for spending it.
  const inputs = 1 + (largestSat > 0n ? 0 : wallet.listUnspent().length);
  const lengths = Array<number>(numChannels + 1).fill(FUNDING_SCRIPT.length);
  const feeSat =
    feeFor(transactionWeight(inputs, lengths), feeratePerKw) + feeFor(transactionWeight(1, []), reserve.feeratePerKw);
  const missingSat = totalSat + feeSat - nowSat - comingSat(node, causes, feeratePerKw);
  /** Without a further deposit, the transaction has one input less. */
  const isEnough = (funds: typeof causes): boolean =>
    comingSat(node, funds, feeratePerKw) > 0n &&
    comingSat(node, funds, feeratePerKw) + feeFor(INPUT_WEIGHT, feeratePerKw) >= totalSat + feeSat - nowSat;
  const smaller =
    largestSat < count * minFundingSatoshis
      ? ''
      : `open at most ${formatSat(minOf(largestSat, count * maxFundingSatoshis))}${count > 1n ? ' in total' : ''}, or `;
  const texts = causes.map(({ text }) => text);
  const awaitsDeposit =
    causes.some(({ cause }) => cause === 'deposit') &&
    isEnough(causes.filter(({ cause }) => cause === 'deposit' || cause === 'change'));
  const hint = !isEnough(causes)
    ? depositHint(node, `${formatSat(missingSat)} more`, [
        `the wallet also keeps ${formatSat(reserveSat)} for closing fees`,
        ...texts,
      ])
    : `${awaitsDeposit ? 'use `runnel open --wait`' : 'wait'}: ${texts.join('; ')}`;
  return { hint: smaller + hint, details: { ...fundsDetails(causes), ...(awaitsDeposit && { awaitsDeposit }) } };
}

/**
 * Returns the largest total, up to the wanted one, for which a dry run builds a funding transaction. Returns 0 if there is
 * none, and undefined if the wallet refuses for a reason other than the amount.
 */
function largestFunding({ wallet, options }: ApiNode, wanted: Wanted): Sat | undefined {
  const { numChannels, feeratePerKw, needsChange } = wanted;
  const count = BigInt(numChannels);
  const isInteractive = mayBeInteractive({ options }, numChannels);
  let { totalSat } = wanted;
  for (let run = 0; run < MAX_DRY_RUNS && totalSat > 0n; run++) {
    const shareOf = (index: number): Sat => totalSat / count + (index === 0 ? totalSat % count : 0n);
    const outputs = Array.from({ length: numChannels }, (_, index) => ({
      script: FUNDING_SCRIPT,
      amountSat: shareOf(index),
    }));
    try {
      wallet.dryRun(() =>
        wallet.fundTransaction({ outputs, feeratePerKw, needsChange, isInteractive, reference: 'open advice' }),
      );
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
