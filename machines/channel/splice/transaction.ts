import { Transaction } from 'bitcoinjs-lib';
import { fundingScript } from '../../commitment/scripts.ts';
import { isSameOutpoint } from '../../interactive/construction.ts';
import { inputSighashes } from '../../onchain/input-sighashes.ts';
import { fundingOf, negotiated } from '../context.ts';
import type { ChannelData, Funding } from '../data.ts';
import { isDualFundingPending } from './attempts.ts';
import type { OwnInput, Splice } from './splice-data.ts';

/**
 * The data that the signer needs to sign a splice or a dual-funding transaction. `spent` is the funding output that a
 * splice spends, and is undefined for dual funding.
 */
export interface SpliceSigning {
  readonly splice: Splice;
  readonly spent: Funding | undefined;
  readonly spentSatoshis: ChannelData['fundingSatoshis'];
  readonly localFundingPubkey: Uint8Array;
  readonly remoteFundingPubkey: Uint8Array;
}

export function signingOf(data: ChannelData, splice: Splice): SpliceSigning {
  const channel = negotiated(data);
  return {
    splice,
    spent: isDualFundingPending(data) ? undefined : fundingOf(channel),
    spentSatoshis: channel.fundingSatoshis,
    localFundingPubkey: channel.local.fundingPubkey,
    remoteFundingPubkey: channel.remote.fundingPubkey,
  };
}

/** The unsigned transaction of a splice, with its inputs classified as shared, ours or the peer's. */
export interface SpliceInputs {
  readonly transaction: Transaction;
  readonly sharedIndex: number;
  /**
   * The sighash of the shared input, which both funding keys sign. Undefined for a dual funding, which has no shared
   * input.
   */
  readonly sharedSighash: Uint8Array | undefined;
  /** One entry per input: the UTXO from our wallet that the input spends, or undefined if the input is not ours. */
  readonly coins: readonly (OwnInput | undefined)[];
  readonly remoteIndexes: readonly number[];
}

export function inputsOf(signing: SpliceSigning): SpliceInputs {
  const { splice, spent, spentSatoshis, localFundingPubkey, remoteFundingPubkey } = signing;
  const transaction = Transaction.fromBuffer(splice.transaction);
  const outpoints = transaction.ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }));
  const sharedIndex = outpoints.findIndex((each) => isSameOutpoint(each, spent));
  const coins = outpoints.map((each) => splice.contribution.inputs.find((coin) => isSameOutpoint(each, coin)));
  const script = fundingScript(localFundingPubkey, remoteFundingPubkey);
  return {
    transaction,
    sharedIndex,
    sharedSighash: spent && inputSighashes(transaction)(sharedIndex, script, spentSatoshis),
    coins,
    remoteIndexes: [...coins.keys()].filter((index) => index !== sharedIndex && coins[index] === undefined),
  };
}
