/**
 * Performs ECDH, from which lnd's companion programs derive the key of their own macaroons. With the node key, a caller
 * can open the node's onions and pass as the node in a handshake, so the call needs full access. Any other locator
 * names a key that has no other use, and never one of a channel or of the wallet.
 */
import { Signer } from 'lightning/generated/signer_pb.js';
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { unary, type Served } from '../method.ts';
import { failure, unsupported } from '../status.ts';

const NODE_KEY = { keyFamily: 6, keyIndex: 0 };

export const sharedKeyCalls: readonly Served[] = [
  unary(Signer.method.deriveSharedKey, 'POST /v2/signer/sharedkey', 'signer:generate', {
    fields: ['ephemeralPubkey', 'keyLoc', 'keyDesc'],
    async run({ ephemeralPubkey, keyLoc, keyDesc }, { node }) {
      const signer = node.options.signer.node;
      if (ephemeralPubkey.length === 0) throw failure('must provide ephemeral pubkey');
      if (ephemeralPubkey.length !== 33)
        throw failure('error in ephemeral pubkey: pubkey must be serialized in compressed format if specified');
      if (!secp256k1.isPublicKey(ephemeralPubkey)) throw failure('error in ephemeral pubkey: invalid public key');
      if (keyDesc && keyLoc) throw failure('use either key_desc or key_loc');
      if (keyDesc && !keyDesc.keyLoc)
        throw failure('when setting key_desc the field key_desc.key_loc must also be set');
      const { keyFamily, keyIndex } = keyDesc?.keyLoc ?? keyLoc ?? NODE_KEY;
      const isNodeKey = keyFamily === NODE_KEY.keyFamily && keyIndex === NODE_KEY.keyIndex;
      if (keyDesc?.rawKeyBytes.length && !(isNodeKey && equals(keyDesc.rawKeyBytes, signer.nodeId)))
        throw unsupported('key_desc.raw_key_bytes', 'name any key but the node key by its family and index');
      if (isNodeKey) return { sharedKey: signer.ecdh(ephemeralPubkey) };
      return { sharedKey: signer.ecdhOfApp(`lnd/${keyFamily}/${keyIndex}`, ephemeralPubkey) };
    },
  }),
];
