/**
 * The outputs of a revoked commitment for which we have no HTLC. We signed that commitment, so every output is a
 * balance, an anchor or an HTLC that we once knew. An output without a record means that our data is damaged or lost.
 *
 * We cannot claim such an output, since we lack its script. But the peer can spend it only with an HTLC transaction,
 * whose witness reveals the script, and whose output the revocation key alone can claim.
 */
import { Transaction } from 'bitcoinjs-lib';
import type { Sat } from '../../../protocols/units.ts';
import type { Outpoint } from '../../onchain/claim.ts';
import { revealedHtlc, unmatchedOutputs } from '../../onchain/commitment-outputs.ts';
import type { OutputRow } from '../../onchain/output.ts';
import { inputSpending } from '../../onchain/spend.ts';
import { negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { isOwnRevoked } from '../lifecycle.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';

/**
 * We watch an unexplained output until the commitment has this many confirmations, which is twice the longest life of an
 * HTLC. Waiting for ever would gain nothing: a cheater who knows that we watch never spends the output.
 */
export const UNEXPLAINED_WATCH_BLOCKS = 4_032;

export interface UnexplainedOutput {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/** Returns nothing unless a revoked commitment of the peer is confirmed. */
export function unexplainedOutputs(data: ChannelData): UnexplainedOutput[] {
  const { ending, fundingSpend, outputs } = data;
  if (ending?.perCommitmentSecret === undefined || fundingSpend === undefined || isOwnRevoked(data)) return [];
  return unmatchedOutputs(Transaction.fromBuffer(fundingSpend.transaction), outputs).map(({ index, ...output }) => ({
    outpoint: { txid: ending.txid, outputIndex: index },
    ...output,
  }));
}

/** False only while we replay a journal of editions 1 to 5, which ignored the spends of forgotten HTLCs. */
export const followsForgottenHtlcs = (policy: ChannelPolicy): boolean => !isBeforeEdition(6, policy);

/** Returns whether the channel must go on watching an unexplained output of a commitment that is `depth` blocks deep. */
export const awaitsUnexplained = ({ data, environment }: ChannelContext, depth: number): boolean =>
  followsForgottenHtlcs(environment.policy) && depth < UNEXPLAINED_WATCH_BLOCKS && unexplainedOutputs(data).length > 0;

/** Returns a row for each unexplained output that `transaction` spends. */
export function revealedBy({ data, environment }: ChannelContext, transaction: Transaction): OutputRow[] {
  const { ending, fundingSpend } = data;
  const point = ending?.perCommitmentPoint;
  if (point === undefined || fundingSpend === undefined || !followsForgottenHtlcs(environment.policy)) return [];
  return unexplainedOutputs(data).flatMap((output) => {
    const witnessScript = transaction.ins[inputSpending(output, transaction) ?? -1]?.witness.at(-1);
    if (witnessScript === undefined) return [];
    return revealedHtlc(negotiated(data), point, output, witnessScript, fundingSpend.blockHeight) ?? [];
  });
}
