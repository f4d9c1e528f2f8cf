/** Checks that splices move the money that a journal says they move, independently of the code that builds them. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { capacityAfter, splicesOf } from '../../../machines/channel/splice/fundings.ts';
import type { Splice, SpliceRequest } from '../../../machines/channel/splice/splice-data.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { inputSpending } from '../../../machines/onchain/spend.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { AuditError } from './errors.ts';

/** Checks the coins that a request brings, since the node's fee follows from their amounts. Throws `AuditError`. */
export function expectOwnCoins({ contribution: { inputs }, previousTransactions }: SpliceRequest): void {
  if (inputs.length !== previousTransactions.length)
    throw wrong(`expected a transaction for each of ${inputs.length} coins, got ${previousTransactions.length}`);
  for (const [place, { txid, outputIndex, amountSat, script }] of inputs.entries()) {
    const earlier = read(previousTransactions[place]);
    const output = equals(earlier.getHash(), txid) ? earlier.outs[outputIndex] : undefined;
    if (output?.value !== amountSat || !equals(output.script, script))
      throw wrong(`the coin ${displayTxid(txid)}:${outputIndex} is not the one that its transaction makes`);
  }
}

/** Checks the splices that an entry has brought. `before` is undefined for a file's first entry. Throws `AuditError`. */
export function expectSoundSplices(data: ChannelData, before: ChannelData | undefined): void {
  if (before === undefined) expectContributionsAddUp(data);
  for (const splice of splicesOf(data)) {
    if (before?.splices?.some(({ transaction }) => transaction === splice.transaction) !== true)
      expectSound(data, splice);
  }
}

function expectContributionsAddUp({ formerFundings = [], fundingSatoshis }: ChannelData): void {
  for (const [place, former] of formerFundings.entries()) {
    const dueSat = former.fundingSatoshis + former.localContributionSat + former.remoteContributionSat;
    const nextSat = formerFundings[place + 1]?.fundingSatoshis ?? fundingSatoshis;
    if (nextSat !== dueSat)
      throw wrong(`expected a capacity of ${dueSat} sat after splice ${place + 1}, got ${nextSat}`);
  }
}

/** A splice spends the funding output, and pays the capacity and both contributions to the two funding keys. */
function expectSound(data: ChannelData, splice: Splice): void {
  const { funding, remoteFundingPubkey } = splice;
  const name = `the splice ${displayTxid(funding.txid)}`;
  const transaction = read(splice.transaction);
  if (!equals(transaction.getHash(), funding.txid)) throw wrong(`${name} has the bytes of another transaction`);
  if (inputSpending({ outpoint: data.funding }, transaction) === undefined)
    throw wrong(`${name} does not spend the funding output`);
  const output = transaction.outs[funding.outputIndex];
  const capacitySat = capacityAfter(data, splice);
  const { scriptPubkey } = fundingOutput(data.local.fundingPubkey, remoteFundingPubkey);
  if (output?.value !== capacitySat || !equals(output.script, scriptPubkey))
    throw wrong(`${name} does not pay ${capacitySat} sat, the capacity with both contributions, to the funding keys`);
}

function read(bytes: Uint8Array = new Uint8Array()): Transaction {
  try {
    return Transaction.fromBuffer(bytes);
  } catch (error) {
    throw wrong(`expected a transaction: ${(error as Error).message}`);
  }
}

const wrong = (reason: string): AuditError => new AuditError('audit_splice', reason);
