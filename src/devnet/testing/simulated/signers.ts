import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { createSigner } from '../../../bitcoin/keys/signer.ts';

const MAX_SIGNERS = 1_000;
const signers = new Map<string, Signer>();

/** Returns the 64 bytes from which a simulated node has its keys. Anybody who knows the name knows them. */
export function seedOf(name: string): Uint8Array {
  const half = sha256(new TextEncoder().encode(name));
  return Uint8Array.from([...half, ...sha256(half)]);
}

/** Returns the signer of a name. It remembers its keys, since deriving them costs more than a small simulation. */
export const signerOf = (name: string): Signer => rememberedSigner(`name ${name}`, () => seedOf(name));

/** Returns the signer of 24 words, as a daemon would have it. A gateway has its stand-in's `nodeKey`. */
export const signerOfWords = (words: string, nodeKey?: Uint8Array): Signer =>
  rememberedSigner(`words ${words} ${nodeKey?.join()}`, () => seedFromMnemonic(words), nodeKey);

function rememberedSigner(key: string, seed: () => Uint8Array, nodeKey?: Uint8Array): Signer {
  if (signers.size >= MAX_SIGNERS) signers.clear();
  return remembered(signers, key, () => {
    const made = createSigner(seed(), 'regtest', nodeKey);
    const channels = new Map<number, ReturnType<Signer['channel']>>();
    const publicKeys = new Map<string, Uint8Array>();
    return {
      ...made,
      channel: (index) => remembered(channels, index, () => made.channel(index)),
      onchain: {
        ...made.onchain,
        publicKey: (path) =>
          remembered(publicKeys, `${path.isTaproot}/${path.chain}/${path.index}`, () => made.onchain.publicKey(path)),
      },
    };
  });
}

function remembered<Key, Value>(values: Map<Key, Value>, key: Key, make: () => Value): Value {
  const value = values.get(key) ?? make();
  values.set(key, value);
  return value;
}
