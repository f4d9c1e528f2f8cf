/**
 * Finds the outputs of a revoked commitment that the node cannot claim. We signed that commitment, so every output is a
 * balance, an anchor or an HTLC that we once knew. An output without a record means that our data is damaged or lost.
 */
import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isOwnRevoked } from '../../../machines/channel/lifecycle.ts';
import { unmatchedOutputs } from '../../../machines/onchain/commitment-outputs.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';

export interface UnexplainedOutput {
  readonly outpoint: string;
  readonly amountSat: Sat;
}

/** Returns nothing unless a revoked commitment of the peer is confirmed. */
export function unexplainedOutputs(data: ChannelData): UnexplainedOutput[] {
  const { ending, fundingSpend, outputs } = data;
  if (ending?.perCommitmentSecret === undefined || fundingSpend === undefined || isOwnRevoked(data)) return [];
  return unmatchedOutputs(Transaction.fromBuffer(fundingSpend.transaction), outputs).map(({ index, amountSat }) => ({
    outpoint: `${displayTxid(ending.txid)}:${index}`,
    amountSat,
  }));
}

/** Returns the message of the alarm, or undefined if every output is explained. */
export function unexplainedText(data: ChannelData): string | undefined {
  const outputs = unexplainedOutputs(data);
  if (outputs[0] === undefined) return undefined;
  const lost = formatSat(sumOf(outputs.map(({ amountSat }) => amountSat)));
  const which = outputs.length === 1 ? 'the output' : `${outputs.length} outputs, among them`;
  return `${lost} of the penalty are lost: this node has no record of the HTLC for ${which} ${outputs[0].outpoint}`;
}
