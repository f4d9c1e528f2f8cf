// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { summaryOf } from '../../../harness/books/books.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

/** Alice has four UTXOs of `coinSat`. */
async function setUp(coinSat = 100_000n) {
  const mesh = await Mesh.create({
    seed: 'utxos',
    nodes: ['alice', 'bob', 'carol'],
    coinSat,
    trusts: { bob: ['alice'] },
  });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  for (const node of [alice, bob]) {
    node.options = { dualFunding: true };
    node.crash();
    node.start();
  }
  await mesh.until('all are ready', () => alice.isReady && bob.isReady);
  for (const peer of [bob, carol]) await mesh.outcome(mesh.connect(alice, peer));
  const api = nodeApi(alice.node);
  const unspent = async () => (await api.utxos({})).utxos.map(({ outpoint }) => outpoint);
  const utxos = (await unspent()) as [string, string, string, string];
  /** Confirms what waits, and returns those of the four that are spent. */
  const spent = async (): Promise<string[]> => {
    await mesh.runFor(2_000);
    await mesh.mine(6);
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
    expect((await summaryOf(mesh, alice)).isBalanced).toBe(true);
    expect((await api.balance({})).onchain.warning).toBeUndefined();
    const left = await unspent();
    return utxos.filter((utxo) => !left.includes(utxo));
  };
  return { mesh, alice, bob, carol, api, utxos, spent };
}

const PROTOCOLS = [
  ['dual-funded', {}],
  ['single-funded', { pushMsat: 1_000n }],
  ['zero-conf', { zeroConf: true, private: true }],
] as const;

describe.each(PROTOCOLS)('a %s opening', (name, terms) => {
  it('spends exactly the chosen UTXOs, once for each idempotency key', async () => {
    const { mesh, bob, api, utxos, spent } = await setUp();
    const input = {
      nodeId: bob.nodeId,
      amountSat: 50_000n,
      utxos: [utxos[1], utxos[3]],
      idempotencyKey: 'k',
      ...terms,
    };
    const opened = await mesh.outcome(api.open(input));
    expect(opened.dualFunding !== undefined).toBe(name === 'dual-funded');
    expect(await api.open(input)).toMatchObject({ fundingTxid: opened.fundingTxid });
    await expect(api.open({ ...input, utxos: [utxos[0]] })).rejects.toMatchObject({ code: 'idempotency_key_taken' });
    expect(await spent()).toEqual(input.utxos);
  });

  it('with all funds leaves the fee reserve of the new channel, and the frozen UTXO', async () => {
    const { mesh, bob, api, utxos, spent } = await setUp();
    await api.freezeutxo({ utxos: [utxos[0]] });
    const estimate = await mesh.outcome(api.estimatefee({ action: 'open', all: true }));
    const maxTotalSat = estimate.amountSat + estimate.feeSat;
    const input = { nodeId: bob.nodeId, all: true, ...terms };
    await expect(mesh.outcome(api.open({ ...input, maxTotalSat: maxTotalSat - 100n }))).rejects.toThrow('allowed');
    const { amountSat } = await mesh.outcome(api.open({ ...input, maxTotalSat }));
    expect(estimate.amountSat - amountSat!).toBeLessThan(50n);
    expect(await spent()).toEqual(utxos.slice(1));
    const { confirmedSat, frozenSat, reservedForFeesSat } = (await api.balance({})).onchain;
    expect([frozenSat, reservedForFeesSat]).toEqual([100_000n, 10_000n]);
    expect(confirmedSat - 110_000n).toBeLessThan(50n);
    expect((await api.channels({})).channels).toMatchObject([{ state: 'normal', capacitySat: amountSat }]);
  });

  it('with all of one UTXO has change only if CPFP needs it', async () => {
    const { mesh, bob, api, utxos, spent } = await setUp();
    await mesh.outcome(api.open({ nodeId: bob.nodeId, all: true, utxos: [utxos[2]], ...terms }));
    expect(await spent()).toEqual([utxos[2]]);
    expect((await api.utxos({})).utxos).toHaveLength(name === 'zero-conf' ? 4 : 3);
  });

  it('does not tell the peer which UTXO was frozen meanwhile', async () => {
    const { mesh, alice, bob, api, utxos } = await setUp();
    const opening = api.open({ nodeId: bob.nodeId, amountSat: 50_000n, utxos: [utxos[1]], ...terms });
    opening.catch(() => {});
    await mesh.until('the opening has begun', () => [...alice.node.channels.all()].length > 0);
    await api.freezeutxo({ utxos: [utxos[1]] });
    const error = (await mesh.outcome(opening).catch((failure: unknown) => failure)) as Error & { hint: string };
    expect(error.message).toContain(`${utxos[1]} is frozen`);
    await mesh.runFor(1_000);
    expect(mesh.story()).toMatch(/the peer sent an error .*"this node cannot go on with the opening"/);
    expect(error.hint).toContain(`${utxos[1]} is frozen`);
  });
});

describe('an opening with all funds', () => {
  it('stops at the largest channel', async () => {
    const { mesh, alice, bob, api } = await setUp(9_000_000n);
    const { amountSat } = await mesh.outcome(api.open({ nodeId: bob.nodeId, all: true }));
    expect(amountSat).toBe(alice.node.options.channelPolicy.maxFundingSatoshis);
  });

  it('says what a poor wallet lacks', async () => {
    const { mesh, bob, api, utxos } = await setUp(4_000n);
    const open = () => mesh.outcome(api.open({ nodeId: bob.nodeId, all: true }));
    await expect(open()).rejects.toThrow('is left after the fee and the fee reserve');
    await api.freezeutxo({ utxos: utxos.slice(2) });
    await expect(open()).rejects.toMatchObject({ code: 'fee_reserve' });
  });
});

it('funds several channels, a splice and a withdrawal from chosen UTXOs', async () => {
  const { mesh, alice, bob, carol, api, utxos, spent } = await setUp();
  const channels = [bob, carol].map(({ nodeId }) => ({ nodeId, amountSat: 30_000n }));
  const channel = (await mesh.outcome(api.openmany({ channels, utxos: [utxos[3]] }))).channels[0]!.channelId;
  expect(await spent()).toEqual([utxos[3]]);
  await expect(api.spliceIn({ channel, all: true, utxos: [utxos[3]] })).rejects.toThrow(`${utxos[3]} is already spent`);
  const input = { channel, all: true, utxos: [utxos[1]] };
  const estimate = await mesh.outcome(api.estimatefee({ action: 'spliceIn', ...input }));
  const { amountSat, feeSat } = await mesh.outcome(api.spliceIn(input));
  expect([amountSat, amountSat + feeSat]).toEqual([estimate.amountSat, 100_000n]);
  expect(await spent()).toEqual([utxos[1], utxos[3]]);
  const { txid } = await mesh.outcome(api.withdraw({ address: ADDRESS, amountSat: 97_000n, utxos: [utxos[2]] }));
  const inputs = alice.node.wallet.unconfirmedTransactions().flatMap(({ ins }) => ins);
  expect(inputs.map(({ hash, index }) => `${displayTxid(hash)}:${index}`)).toEqual([utxos[2]]);
  const bump = { txid, feeratePerKw: 20_000 };
  await expect(mesh.outcome(api.bumpfee(bump))).rejects.toMatchObject({ code: 'needs_other_utxos' });
  expect(await mesh.outcome(api.bumpfee({ ...bump, addUtxos: true }))).toMatchObject({ kind: 'replacement' });
});
