import type { Transaction } from 'bitcoinjs-lib';
import { inputsOf, type SpliceInputs, type SpliceSigning } from '../../../../machines/channel/splice/transaction.ts';
import { fundingWitness } from '../../../../machines/commitment/funding.ts';
import { decodeWitness, encodeWitness } from '../../../../machines/interactive/witnesses.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import type { ChannelSigner } from '../../../bitcoin/keys/signer-api.ts';
import { signInputs, type InputSigner } from '../../../bitcoin/wallet/transaction-builder.ts';

/** The signers for a splice: the channel's funding key, and the keys of our wallet inputs. */
export interface SpliceKeys {
  readonly channel: Pick<ChannelSigner, 'signSplice'>;
  readonly onchain: InputSigner;
}

function signOurs(
  signing: SpliceSigning,
  keys: SpliceKeys,
): SpliceInputs & { readonly signature: Uint8Array | undefined } {
  const inputs = inputsOf(signing);
  signInputs(
    inputs.transaction,
    inputs.coins.map((coin) => coin && { ...coin, ...coin.path }),
    keys.onchain,
    signing.splice.spentOutputs,
  );
  return { ...inputs, signature: inputs.sharedSighash && keys.channel.signSplice(inputs.sharedSighash) };
}

/** Returns our signatures for a splice (BOLT 2, "The tx_signatures Message"). */
export function spliceSignaturesMessage(
  signing: SpliceSigning,
  channelId: Uint8Array,
  keys: SpliceKeys,
): MessageOf<'tx_signatures'> {
  const { transaction, coins, signature } = signOurs(signing, keys);
  const witnesses = transaction.ins
    .filter((_, index) => coins[index] !== undefined)
    .map(({ witness }) => encodeWitness(witness));
  return {
    type: 'tx_signatures',
    channelId,
    txid: signing.splice.funding.txid,
    witnesses,
    ...(signature && { sharedInputSignature: signature }),
  };
}

/** Returns the splice with the signatures of both sides. */
export function signedSplice(signing: SpliceSigning, keys: SpliceKeys): Transaction {
  const theirs = signing.splice.remoteSignatures;
  if (theirs === undefined) throw new RangeError("expected the peer's signatures for the splice");
  const { transaction, sharedIndex, remoteIndexes, signature } = signOurs(signing, keys);
  for (const [place, index] of remoteIndexes.entries())
    transaction.setWitness(index, decodeWitness(theirs.witnesses[place] ?? new Uint8Array()) ?? []);
  if (signature === undefined) return transaction;
  const local = { fundingPubkey: signing.localFundingPubkey, signature };
  const remote = { fundingPubkey: signing.remoteFundingPubkey, signature: theirs.sharedInput };
  transaction.setWitness(sharedIndex, fundingWitness(local, remote));
  return transaction;
}
