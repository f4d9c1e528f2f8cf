import type { Transaction } from 'bitcoinjs-lib';
import { claimSighash, claimTransaction, claimWitness } from '../../../machines/onchain/claim-transaction.ts';
import type { Claim } from '../../../machines/onchain/claim.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Stream } from '../../../src/lightning/streams/stream.ts';

const FEE_SAT = 500n;

/** Signs a claim of the payer behind its node's back, so that a test can choose when the chain sees it. */
export function payersSpend({ node }: MeshNode, { channelIndex }: Stream, claim: Claim): Transaction {
  const output = { script: node.wallet.payoutScript(), amountSat: claim.amountSat - FEE_SAT };
  const transaction = claimTransaction([claim], [output]);
  const signature = node.options.signer.streams.signRefund(claimSighash(transaction, 0, claim), channelIndex);
  transaction.setWitness(0, claimWitness(claim, signature));
  return transaction;
}
