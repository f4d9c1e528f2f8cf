/** Stream channels on a rig's chain, whose payers are other nodes. */
import { derivePublicKey } from '../../../machines/commitment/keys.ts';
import { claimSighash, claimTransaction, claimWitness } from '../../../machines/onchain/claim-transaction.ts';
import { closingClaim, refundClaim } from '../../../machines/stream/claims.ts';
import { scriptHashOutput, streamScript } from '../../../machines/stream/script.ts';
import type { StreamTerms } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import type { ChannelClaim } from '../../../src/bitcoin/sweep/sweeper.ts';
import { spend } from '../chain/fixtures.ts';
import type { SweepRig } from './fixtures.ts';

const payee = createSigner(new Uint8Array(64).fill(1), 'regtest');
const payer = createSigner(new Uint8Array(64).fill(2), 'regtest');
const salt = new Uint8Array(16).fill(7);

export interface StreamOnChain {
  readonly channelIndex: number;
  readonly terms: StreamTerms;
}

/** Opens so many stream channels that pay the rig's node, all in one block. */
export function openStreams(
  rig: SweepRig,
  count: number,
  { capacitySat = 50_000n, blocks = 100 }: { readonly capacitySat?: bigint; readonly blocks?: number } = {},
): StreamOnChain[] {
  const keys = {
    expiryHeight: rig.height + blocks,
    payeeKey: derivePublicKey(payee.streams.payeePoint, salt),
  };
  const streams = Array.from({ length: count }, (_, index) => ({
    channelIndex: index + 1,
    keys: { ...keys, ...payer.streams.payerKeys(index + 1) },
  }));
  const outputs = streams.map((stream) => ({
    script: scriptHashOutput(streamScript(stream.keys)),
    value: capacitySat,
  }));
  const funding = spend([rig.chain.fund()], { outputs, feeSat: 10_000n });
  rig.chain.send(funding);
  rig.chain.mine();
  return streams.map(({ channelIndex, keys: its }, outputIndex) => ({
    channelIndex,
    terms: { ...its, capacitySat, outpoint: { txid: funding.getHash(), outputIndex } },
  }));
}

/** What the rig's node may take after the payer has signed for this total. */
export function closingOf({ channelIndex, terms }: StreamOnChain, totalMsat: bigint): ChannelClaim {
  const signature = secp256k1.sign(new VoucherHashes(terms).of(totalMsat), payer.streams.payerSecret(channelIndex));
  return { channelIndex, claim: closingClaim(terms, { totalMsat, signature }, salt) };
}

/** Puts the payer's refund into a block. The channel must have expired. */
export function takeRefund(rig: SweepRig, { channelIndex, terms }: StreamOnChain): void {
  const claim = refundClaim(terms);
  const transaction = claimTransaction(
    [claim],
    [{ script: rig.chain.miner.script, amountSat: terms.capacitySat - 500n }],
  );
  const signature = payer.streams.signRefund(claimSighash(transaction, 0, claim), channelIndex);
  transaction.setWitness(0, claimWitness(claim, signature));
  rig.chain.call('generateblock', rig.chain.miner.address, [transaction.toHex()]);
}
