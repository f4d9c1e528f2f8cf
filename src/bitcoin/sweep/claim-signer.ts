import type { Claim, ClaimWitness } from '../../../machines/onchain/claim.ts';
import type { OutputSigner, Signer } from '../keys/signer-api.ts';

/** Signs the input of a claim with the keys of the given channel. */
export type ClaimSigner = (channelIndex: number, claim: Claim, sighash: Uint8Array) => Uint8Array;

/** We cache the keys of up to this many channels, since deriving a channel's keys takes longer than signing. */
const MAX_KEYS = 100;

/** Returns a `ClaimSigner` that signs with keys derived from the node's seed. */
export function claimSignerOf(signer: Signer): ClaimSigner {
  const cache = new Map<number, OutputSigner>();
  const keysOf = (channelIndex: number): OutputSigner => {
    const known = cache.get(channelIndex);
    if (known !== undefined) return known;
    if (cache.size >= MAX_KEYS) cache.clear();
    const keys = signer.channel(channelIndex);
    cache.set(channelIndex, keys);
    return keys;
  };
  return (channelIndex, { witness }, sighash) => {
    switch (witness.kind) {
      case 'stream_closing':
        return signer.streams.signClosing(sighash, witness.payeeSalt);
      case 'stream_refund':
      case 'stream_return':
        return signer.streams.signRefund(sighash, channelIndex);
      case 'shared_anchor':
        return new Uint8Array();
      default:
        return signOutput(keysOf(channelIndex), witness, sighash);
    }
  };
}

type ChannelWitness = Exclude<ClaimWitness, { readonly kind: `stream_${string}` | 'shared_anchor' }>;

function signOutput(signer: OutputSigner, witness: ChannelWitness, sighash: Uint8Array): Uint8Array {
  switch (witness.kind) {
    case 'delayed':
      return signer.signDelayedOutput(sighash, witness.perCommitmentPoint);
    case 'to_remote':
      return signer.signToRemote(sighash);
    case 'anchor':
      return signer.signAnchor(sighash);
    case 'htlc_timeout':
    case 'htlc_success':
      return signer.signRemoteCommitmentHtlc(sighash, witness.perCommitmentPoint);
    case 'htlc_transaction':
      return signer.signLocalHtlcTransaction(sighash, witness.commitmentNumber, witness.lowestUnrevoked);
    case 'revoked_delayed':
    case 'revoked_htlc':
      return signer.signRevokedOutput(sighash, witness.perCommitmentSecret);
  }
}
