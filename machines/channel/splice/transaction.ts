import { Transaction } from 'bitcoinjs-lib';
import { fundingScript } from '../../commitment/scripts.ts';
import { isSameOutpoint } from '../../interactive/construction.ts';
import { inputSighashes } from '../../onchain/input-sighashes.ts';
import { fundingOf, negotiated } from '../context.ts';
import type { ChannelData, Funding } from '../data.ts';
import { isOpeningTogether } from './attempts.ts';
import type { OwnInput, Splice } from './splice-data.ts';

/** The signer needs this to sign a splice: the splice itself, and the funding that it spends, if any. */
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
    spent: isOpeningTogether(data) ? undefined : fundingOf(channel),
    spentSatoshis: channel.fundingSatoshis,
    localFundingPubkey: channel.local.fundingPubkey,
    remoteFundingPubkey: channel.remote.fundingPubkey,
  };
}

/** The transaction of a splice has no witnesses yet, and its inputs belong to these. */
export interface SpliceInputs {
  readonly transaction: Transaction;
  readonly sharedIndex: number;
  /** Both funding keys sign this. The transaction that opens a channel has no shared input. */
  readonly sharedSighash: Uint8Array | undefined;
  /** Each input has our coin here, or undefined. */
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
