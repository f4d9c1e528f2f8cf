/**
 * ECDH with the node key, from which lnd's companion programs derive the key of their own macaroons. Whoever may call
 * it can open the node's onions and pass as the node in a handshake, so it needs full access. The key moves no funds.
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
      const isOtherKey = keyDesc?.rawKeyBytes.length && !equals(keyDesc.rawKeyBytes, signer.nodeId);
      if (keyFamily !== NODE_KEY.keyFamily || keyIndex !== NODE_KEY.keyIndex || isOtherKey)
        throw unsupported(
          keyDesc ? 'key_desc' : 'key_loc',
          'name the node key, which has the family 6 and the index 0',
        );
      return { sharedKey: signer.ecdh(ephemeralPubkey) };
    },
  }),
];
