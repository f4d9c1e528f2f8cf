import { networks } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { p2tr, taprootOutputKey, taprootSecretKey } from '../../protocols/crypto/taproot.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { seedFromMnemonic } from '../../src/bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../src/bitcoin/keys/signer.ts';
import { segwitAddress } from '../../src/bitcoin/wallet/address.ts';
import { descriptorOf } from '../../src/bitcoin/wallet/descriptors.ts';
import { boltVectors, hasVectors, NO_VECTORS, readVectors } from '../harness/public-vectors.ts';

it('derives the account and the addresses of BIP 86', ({ skip }) => {
  skip(!hasVectors, NO_VECTORS);
  const text = readVectors('bitcoin/bip86-addresses.txt').toString();
  const valuesOf = (name: string) =>
    [...text.matchAll(new RegExp(`^${name} +=(.*)`, 'gm'))].map(([, value]) => value!.trim());
  const { onchain } = createSigner(seedFromMnemonic(valuesOf('mnemonic')[0]!), 'main');
  const paths = [
    { chain: 0, index: 0 },
    { chain: 0, index: 1 },
    { chain: 1, index: 0 },
  ] as const;
  const scripts = paths.map((path) => p2tr(onchain.publicKey({ ...path, isTaproot: true })));
  expect(scripts.map((script) => segwitAddress(script, networks.bitcoin))).toEqual(valuesOf('address'));
  expect(descriptorOf({ chain: 0, isTaproot: true }, onchain.account(true)!, networks.bitcoin)).toContain(
    `tr([73c5da0a/86h/0h/0h]${valuesOf('xpub')[0]}/0/*)#`,
  );
});

it('tweaks the keys of BIP 341 that have no script path', ({ skip }) => {
  skip(!hasVectors, NO_VECTORS);
  const { scriptPubKey, keyPathSpending } = boltVectors('bitcoin/bip341-wallet.json');
  const [output] = scriptPubKey;
  const [input] = keyPathSpending[0].inputSpending;
  expect([output.given.scriptTree, input.given.merkleRoot]).toEqual([null, null]);
  for (const parity of ['02', '03'])
    expect(hexOf(p2tr(taprootOutputKey(bytesOf(parity + output.given.internalPubkey))))).toBe(
      output.expected.scriptPubKey,
    );
  expect(hexOf(taprootSecretKey(bytesOf(input.given.internalPrivkey)))).toBe(input.intermediary.tweakedPrivkey);
});
