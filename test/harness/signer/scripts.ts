import { derivePublicKey, deriveRevocationPublicKey } from '../../../machines/commitment/keys.ts';
import { anchorScript, htlcScripts, p2wsh, toLocalScript } from '../../../machines/commitment/scripts.ts';
import { toRemoteAnchorsScript } from '../../../machines/commitment/scripts.ts';
import type { ChannelTerms } from '../../../protocols/signer/messages.ts';
import type { ChannelPublicKeys } from '../../../src/bitcoin/keys/signer-api.ts';
import type { Htlc } from './bench.ts';

/** Derives the output scripts of `owner`'s commitment from the public keys alone (BOLT 3, "Keys"). */
export function scriptsOf(
  owner: ChannelPublicKeys,
  other: ChannelPublicKeys,
  point: Uint8Array,
  delay: ChannelTerms['local']['toSelfDelay'],
) {
  const keys = {
    revocationPubkey: deriveRevocationPublicKey(other.revocationBasepoint, point),
    localDelayedPubkey: derivePublicKey(owner.delayedPaymentBasepoint, point),
    localHtlcPubkey: derivePublicKey(owner.htlcBasepoint, point),
    remoteHtlcPubkey: derivePublicKey(other.htlcBasepoint, point),
    remotePubkey: other.paymentBasepoint,
  };
  return {
    toLocal: p2wsh(toLocalScript(keys, delay)),
    toRemote: p2wsh(toRemoteAnchorsScript(other.paymentBasepoint)),
    localAnchor: p2wsh(anchorScript(owner.fundingPubkey)),
    remoteAnchor: p2wsh(anchorScript(other.fundingPubkey)),
    htlc: (direction: 'offered' | 'received', htlc: Htlc) =>
      p2wsh(htlcScripts('anchors', keys)({ ...htlc, direction })),
  };
}
