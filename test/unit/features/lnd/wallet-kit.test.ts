// @module-tag long
import { AddressType as NewType, Lightning } from 'lightning/generated/lightning_pb.js';
import { Signer } from 'lightning/generated/signer_pb.js';
import { AddressType, WalletKit } from 'lightning/generated/walletkit_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { listAccounts, listAddresses, getTransaction } = WalletKit.method;
const start = () => startMesh({ nodes: [{ name: 'alice', empty: true }] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let app: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
  app = alice.with((await mesh.alice.createmacaroon({ budgetSat: 1n })).macaroon);
});
afterAll(() => mesh.stop());

test('a deposit is shown at its address and by its id, before and after it confirms', async () => {
  const { address } = await alice.call(Lightning.method.newAddress, { type: NewType.TAPROOT_PUBKEY });
  const deposits = alice.stream(Lightning.method.subscribeTransactions);
  await alice.call(Lightning.method.getInfo);
  await mesh.faucet(address, 70_000n, { confirm: false });
  await mesh.wait(5_000);
  const { txHash: txid } = await deposits.next();
  for (const numConfirmations of [0, 1]) {
    expect(await alice.call(getTransaction, { txid })).toMatchObject({ amount: 70_000n, numConfirmations });
    expect((await alice.call(listAddresses)).accountWithAddresses.at(-1)).toMatchObject({
      addressType: AddressType.TAPROOT_PUBKEY,
      addresses: [{ address, balance: 70_000n, isInternal: false, derivationPath: "m/86'/1'/0'/0/0" }],
    });
    await mesh.mine(1);
  }
  await expect(alice.call(getTransaction, { txid: 'ab'.repeat(32) })).rejects.toThrow('can not find transaction');
});

test('an account counts its addresses, and shows its key only to full access', async () => {
  const filter = { addressType: AddressType.WITNESS_PUBKEY_HASH };
  const [before] = (await alice.call(listAccounts, filter)).accounts;
  await alice.call(Lightning.method.newAddress);
  expect((await app.call(listAccounts, filter)).accounts).toMatchObject([
    { name: 'default', externalKeyCount: before!.externalKeyCount + 1, extendedPublicKey: '' },
  ]);
  const permissions = [{ entity: 'onchain', action: 'read' }];
  const baked = alice.with((await alice.call(Lightning.method.bakeMacaroon, { permissions })).macaroon);
  expect((await baked.call(listAccounts, filter)).accounts).toMatchObject([{ extendedPublicKey: '' }]);
  expect((await mesh.alice.descriptors()).descriptors[0]!.descriptor).toContain(`]${before!.extendedPublicKey}/0/*`);
  await expect(alice.call(listAccounts, { name: 'other' })).rejects.toThrow("account name 'other' not found");
});

test('DeriveSharedKey uses the node key by default, and needs full access', async () => {
  const { deriveSharedKey } = Signer.method;
  const secret = new Uint8Array(32).fill(7);
  const request = { ephemeralPubkey: secp256k1.publicKey(secret) };
  const sharedKey = Uint8Array.from(secp256k1.ecdh(bytesOf(mesh.alice.nodeId), secret));
  for (const key of [{}, { keyLoc: { keyFamily: 6 } }, { keyDesc: { keyLoc: { keyFamily: 6 } } }])
    expect((await alice.call(deriveSharedKey, { ...request, ...key })).sharedKey).toEqual(sharedKey);
  const keyDesc = { keyLoc: { keyFamily: 6 }, rawKeyBytes: request.ephemeralPubkey };
  await expect(alice.call(deriveSharedKey, { keyDesc, ...request })).rejects.toMatchObject({ code: 3 });
  await expect(app.call(deriveSharedKey, request)).rejects.toThrow('permission denied');
});

test('DeriveSharedKey gives each other locator a key of its own, which outlasts a restart', async () => {
  const ephemeralPubkey = secp256k1.publicKey(new Uint8Array(32).fill(7));
  const keyAt = async (keyFamily: number, keyIndex: number) =>
    String(
      (await alice.call(Signer.method.deriveSharedKey, { ephemeralPubkey, keyLoc: { keyFamily, keyIndex } })).sharedKey,
    );
  const keys = [await keyAt(21, 0), await keyAt(21, 1), await keyAt(6, 1), await keyAt(6, 0)];
  expect(new Set(keys).size).toBe(4);
  await mesh.restart('alice');
  await expect.poll(() => keyAt(21, 0)).toBe(keys[0]);
});

test('ListTowers gives the error that programs expect of a node without watchtowers', async () => {
  expect((await alice.rest('GET /v2/watchtower/client')).json.message).toBe('watchtower client not active');
});
