import { once } from 'node:events';
import { request } from 'node:https';
import { Transaction } from 'bitcoinjs-lib';
import { ChainNotifier } from 'lightning/generated/chainnotifier_pb.js';
import { AddressType, Lightning } from 'lightning/generated/lightning_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { displayHash } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { method } = Lightning;
const start = () => startMesh({ nodes: [{ name: 'alice', empty: true }, 'bob'] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let addr: string;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
  addr = (await new LndClient(mesh.bob.lnd).call(method.newAddress)).address;
  await mesh.faucet('alice', 1_000_000n);
});
afterAll(() => mesh.stop());

test('a withdrawal costs what was estimated, and is reported when it is sent and when it confirms', async () => {
  const sent = alice.stream(method.subscribeTransactions);
  const { feeSat, inputs } = await alice.call(method.estimateFee, { AddrToAmount: { [addr]: 50_000n }, targetConf: 6 });
  const { txid } = await alice.call(method.sendCoins, { addr, amount: 50_000n, label: 'rent', minConfs: 1 });
  const changeSat = 950_000n - feeSat;
  const first = await sent.next();
  expect(first).toMatchObject({
    txHash: txid,
    amount: -50_000n - feeSat,
    totalFees: feeSat,
    numConfirmations: 0,
    label: 'rent',
  });
  expect(first.previousOutpoints).toMatchObject([
    { outpoint: `${inputs[0]!.txidStr}:${inputs[0]!.outputIndex}`, isOurOutput: true },
  ]);
  expect(first.outputDetails.find(({ isOurAddress }) => !isOurAddress)).toMatchObject({
    address: addr,
    amount: 50_000n,
  });
  expect(Transaction.fromHex(first.rawTxHex).getId()).toBe(txid);
  expect(await alice.call(method.walletBalance)).toMatchObject({ confirmedBalance: 0n, unconfirmedBalance: changeSat });
  expect((await alice.call(WalletKit.method.listUnspent, { unconfirmedOnly: true })).utxos).toMatchObject([
    { amountSat: changeSat },
  ]);
  expect((await alice.call(method.listUnspent, { minConfs: 1, maxConfs: 9 })).utxos).toEqual([]);
  await mesh.mine(1);
  const { blockHash, blockHeight } = await mesh.alice.getinfo();
  const second = await sent.next();
  expect(second).toMatchObject({ txHash: txid, numConfirmations: 1, blockHash, blockHeight });
  expect(second.timeStamp).toBe(BigInt((await mesh.alice.transactions()).transactions[0]!.time!));
  sent.cancel();
});

test('GetTransactions lists the newest first, and pages from the oldest', async () => {
  const amounts = async (range: object) =>
    (await alice.call(method.getTransactions, range)).transactions.map(({ amount }) => (amount > 0n ? 'in' : 'out'));
  const { blockHeight } = await mesh.alice.getinfo();
  expect(await amounts({})).toEqual(['out', 'in']);
  expect(await amounts({ maxTransactions: 1 })).toEqual(['in']);
  expect(await amounts({ indexOffset: 1 })).toEqual(['out']);
  expect(await amounts({ startHeight: blockHeight, endHeight: -1 })).toEqual(['out']);
  expect(await amounts({ endHeight: blockHeight - 1 })).toEqual(['in']);
});

test('unconfirmed change is spent only if the request allows it', async () => {
  const terms = { addr, amount: 10_000n, satPerVbyte: 1n };
  await alice.call(method.sendCoins, terms);
  await expect(alice.call(method.sendCoins, terms)).rejects.toThrow('insufficient funds available to construct');
  const outpoints = (await alice.call(WalletKit.method.listUnspent)).utxos.map(({ outpoint }) => outpoint!);
  await expect(alice.call(method.sendCoins, { addr, sendAll: true, outpoints })).rejects.toThrow('is unconfirmed');
  await alice.call(method.sendCoins, { spendUnconfirmed: true, ...terms });
  const { address } = await alice.call(method.newAddress);
  const { txid } = await alice.call(method.sendCoins, { addr: address, sendAll: true, spendUnconfirmed: true });
  await mesh.mine(1);
  expect((await alice.call(WalletKit.method.listUnspent)).utxos).toMatchObject([{ outpoint: { txidStr: txid } }]);
});

test('min_confs is refused only while the wallet has a UTXO with fewer confirmations', async () => {
  const estimate = () => alice.call(method.estimateFee, { AddrToAmount: { [addr]: 10_000n }, minConfs: 2 });
  await expect(estimate()).rejects.toThrow('the field min_confs');
  await mesh.mine(1);
  expect((await estimate()).inputs).toHaveLength(1);
});

test('SendMany pays each address in one transaction', async () => {
  const AddrToAmount = { [addr]: 20_000n, [(await mesh.bob.newaddress()).address]: 30_000n };
  await expect(alice.call(method.sendMany, {})).rejects.toThrow('no outputs');
  const { txid } = await alice.call(method.sendMany, { AddrToAmount, label: 'payroll', satPerVbyte: 2n });
  await expect(alice.call(method.sendMany, { AddrToAmount })).rejects.toThrow('insufficient funds available');
  const sent = (await alice.call(method.getTransactions)).transactions.find(({ txHash }) => txHash === txid);
  const paid = sent?.outputDetails.flatMap((output) => (output.isOurAddress ? [] : [[output.address, output.amount]]));
  expect([sent?.label, Object.fromEntries(paid ?? [])]).toEqual(['payroll', AddrToAmount]);
  await mesh.mine(1);
});

test('a frozen UTXO counts as locked, and is not listed', async () => {
  const [{ outpoint = '', amountSat = 0n } = {}] = (await mesh.alice.utxos()).utxos;
  await mesh.alice.freezeutxo({ utxos: [outpoint] });
  expect(await alice.call(method.walletBalance)).toMatchObject({ totalBalance: 0n, lockedBalance: amountSat });
  expect((await alice.call(WalletKit.method.listUnspent)).utxos).toEqual([]);
  await mesh.alice.unfreezeutxo({ utxos: [outpoint] });
  await alice.call(method.sendCoins, { addr, sendAll: true });
  expect((await alice.call(method.walletBalance)).totalBalance).toBe(0n);
});

test.each([AddressType.TAPROOT_PUBKEY, AddressType.UNUSED_TAPROOT_PUBKEY])('the type %i is Taproot', async (type) => {
  const { address } = await alice.call(method.newAddress, { type });
  expect(address).toMatch(/^bcrt1p/);
  await mesh.faucet(address, 50_000n);
  const { utxos } = await alice.call(WalletKit.method.listUnspent);
  expect(utxos.find((utxo) => utxo.address === address)?.addressType).toBe(AddressType.TAPROOT_PUBKEY);
});

test('an address type, an account or a message that the wallet lacks is refused', async () => {
  await expect(alice.call(method.newAddress, { type: AddressType.NESTED_PUBKEY_HASH })).rejects.toThrow(
    'the field type',
  );
  await expect(alice.call(method.walletBalance, { account: 'savings' })).rejects.toThrow("'savings' not found");
  await expect(alice.call(method.signMessage, { msg: Uint8Array.of(0xff) })).rejects.toThrow('the field msg');
});

test('the body of a GET is no part of its request', async () => {
  const { rest, macaroon } = alice.access;
  const body = '{"memo":"left over"}';
  const headers = { 'Grpc-Metadata-macaroon': macaroon, 'content-length': body.length };
  const [response] = await once(request(`${rest}/v1/newaddress`, { ca: alice.ca, headers }).end(body), 'response');
  expect(response.resume().statusCode).toBe(200);
});

test('a signature is valid for exactly the bytes that were signed', async () => {
  const msg = new TextEncoder().encode('\u{feff} grüße\n');
  const { signature } = await alice.call(method.signMessage, { msg });
  expect(await alice.call(method.verifyMessage, { msg, signature })).toMatchObject({
    valid: true,
    pubkey: mesh.alice.nodeId,
  });
  expect((await alice.call(method.verifyMessage, { msg: msg.subarray(3), signature })).valid).toBe(false);
});

test('block notifications start at the tip or after a given block, and repeat the heights of a reorg', async () => {
  const { registerBlockEpochNtfn } = ChainNotifier.method;
  const blocks = alice.stream(registerBlockEpochNtfn);
  const tip = await blocks.next();
  expect(displayHash(tip.hash)).toBe((await mesh.alice.getinfo()).blockHash);
  await mesh.mine(2);
  const mined = [await blocks.next(), await blocks.next()];
  const backlog = alice.stream(registerBlockEpochNtfn, tip);
  expect([await backlog.next(), await backlog.next()]).toEqual(mined);
  for (const half of [{ height: tip.height }, { hash: tip.hash }])
    expect(await alice.stream(registerBlockEpochNtfn, half).next()).toEqual(mined[1]);
  await mesh.reorg(2);
  const replacement = await blocks.next();
  expect(replacement.height).toBe(tip.height + 1);
  expect(replacement.hash).not.toEqual(mined[0]!.hash);
  const afterStale = alice.stream(registerBlockEpochNtfn, mined[1]);
  let block = await afterStale.next();
  while (block.height < replacement.height) block = await afterStale.next();
  expect(block).toEqual(replacement);
});
