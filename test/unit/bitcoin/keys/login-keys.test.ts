import { createHmac } from 'node:crypto';
import { HDKey } from '@scure/bip32';
import { expect, it } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { loginPath } from '../../../../src/bitcoin/keys/derivation.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';

it("the path of a login key is that of LUD-05's test vector", () => {
  const hashingKey = bytesOf('7d417a6a5e9a6a4a879aeaba11a11838764c8fa2b959c242d43dea682b3e409b');
  expect(loginPath(hashingKey, 'site.com')).toEqual([1588488367, 2659270754, 38110259, 4136336762]);
});

it.each(['main', 'regtest'])('the login keys on %s are those that @scure/bip32 derives', (network) => {
  const seed = Uint8Array.from({ length: 64 }, (_, index) => index);
  const logins = HDKey.fromMasterSeed(seed).derive("m/138'");
  for (const domain of ['site.com', 'auth.site.com', 'xn--shp-ted.test']) {
    const digest = createHmac('sha256', logins.deriveChild(0).privateKey!).update(domain).digest();
    const key = [0, 4, 8, 12].reduce((parent, offset) => parent.deriveChild(digest.readUInt32BE(offset)), logins);
    expect(createSigner(seed, network).signLogin(domain, new Uint8Array(32).fill(1)).publicKey).toEqual(key.publicKey);
  }
});
