/** Whole nodes spend Taproot UTXOs beside the inputs of channels and peers. The embedded chain verifies each signature. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { isP2tr } from '../../protocols/crypto/taproot.ts';
import { parseDescriptor } from '../../src/bitcoin/cold/descriptor.ts';
import type { Wallet } from '../../src/bitcoin/wallet/wallet.ts';
import { auditLines, verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { faultsOf } from '../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import type { NodeOptions } from '../../src/features/all/node.ts';
import { versionFor } from '../../src/features/audit/version.ts';
import { RemoteKeys } from '../../src/features/signer/node/keys.ts';
import { walletSat } from '../harness/backup/lossy-mesh.ts';
import { makeLight } from '../harness/chain/as-light.ts';
import { hold, Holder } from '../harness/crashes/flows.ts';
import { channelOf, openBetween, quiet } from '../harness/endings/endings.ts';
import { lock, REPLACEMENT, splice, SPLICE_IN } from '../harness/endings/splices.ts';
import { closeByForce, faultsAfterEnd } from '../harness/endings/zero-fee.ts';
import { mineAbove, trialOf } from '../harness/mesh/adversity.ts';
import { apiOf } from '../harness/offers/offer-mesh.ts';
import { attemptsAt, openDual, restartWith } from '../harness/opening/dual.ts';
import { signerLine, STRANGER } from '../harness/signer/line.ts';

/** Both nodes have Taproot as their default, and only Taproot UTXOs. */
async function taprootPair(optionsOf: (name: string) => Partial<NodeOptions> = () => ({}), zeroFee = false) {
  const policyOf = () => ({ toSelfDelay: 6 });
  const mesh = await Mesh.create({ seed: 'taproot', nodes: ['opener', 'accepter'], zeroFee, policyOf }, ({ nodes }) => {
    for (const node of nodes) node.options = { addressType: 'p2tr', ...optionsOf(node.name) };
  });
  onTestFinished(() => mesh.end());
  const [opener, accepter] = mesh.nodes as [MeshNode, MeshNode];
  await mesh.outcome(mesh.connect(opener, accepter));
  return { mesh, opener, accepter };
}

const typesSpentBy = ({ chain }: Mesh, transaction: Transaction): string[] =>
  chain
    .spentBy(transaction)
    .map(({ script }) => (isP2tr(script) ? 'p2tr' : 'other'))
    .sort();

describe('a node with Taproot UTXOs', () => {
  it("opens a dual-funded channel beside the peer's inputs, and signs the same after a restart", async () => {
    const contributions = { amountsSat: new Map([['any', 300_000n]]) };
    const pair = await taprootPair((name) => ({ dualFunding: true, ...(name === 'accepter' && { contributions }) }));
    const { mesh, opener, accepter } = pair;
    const { amountSat, feeSat } = await apiOf(mesh, opener).estimatefee({ action: 'open', all: true });
    await openDual(pair, 0n, {
      amountSat: undefined,
      all: true,
      feeratePerKw: undefined,
      maxTotalSat: amountSat + feeSat,
    });
    const [funding] = attemptsAt(opener, accepter) as [Transaction];
    expect(typesSpentBy(mesh, funding)).toEqual(Array(5).fill('p2tr'));
    await restartWith(mesh, accepter, accepter.options);
    expect(attemptsAt(accepter, opener)[0]?.toHex()).toBe(funding.toHex());
    await mesh.mine(6);
    await mesh.settle();
    expect([channelOf(opener, accepter).lifecycle, faultsOf(mesh)]).toEqual(['normal', []]);
    const { channelStore } = accepter.node;
    expect(versionFor(channelStore.journal(channelOf(accepter, opener).index, 0, 10_000))).toBe(11);
  });

  it('splices in beside the shared input, bumps that, and has a journal that replays', async () => {
    const { mesh, opener, accepter } = await taprootPair();
    await openBetween(mesh, opener, accepter, 500_000n, 0n);
    const first = await splice(mesh, opener, accepter, SPLICE_IN);
    expect(typesSpentBy(mesh, first)).toEqual(['other', 'p2tr']);
    const second = await splice(mesh, opener, accepter, REPLACEMENT);
    await lock(mesh, opener, accepter);
    expect(opener.node.wallet.confirmationHeight(second.getId())).toBeDefined();
    // The fee must also cover the larger witness that a peer may assume for our input.
    expect(mesh.chain.feeSat(first)).toBeGreaterThanOrEqual(first.weight() + 42);
    const { channelStore, options } = opener.node;
    const { index, data } = channelOf(opener, accepter);
    const journal = channelStore.journal(index, 0, 10_000);
    expect(versionFor(journal)).toBe(11);
    expect(verifyTexts(auditLines(journal, data, options.signer)).failure).toBeUndefined();
    await apiOf(mesh, opener).spliceIn({
      channel: (await apiOf(mesh, opener).channels({})).channels[0]!.channelId,
      all: true,
    });
    await lock(mesh, opener, accepter);
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
  });

  it.each([false, true])('pays for a force close and its HTLC transactions (zero-fee: %s)', async (zeroFee) => {
    const { mesh, opener, accepter } = await taprootPair(undefined, zeroFee);
    await openBetween(mesh, opener, accepter, 1_000_000n, 400_000_000n);
    expect(channelOf(opener, accepter).data.localShutdownScript).toHaveLength(22);
    const pair = trialOf({
      mesh,
      opener,
      accepter,
      openerHolds: new Holder(opener),
      accepterHolds: new Holder(accepter),
    });
    const toOpener = await hold(pair, accepter, pair.openerHolds, 80_000_000n);
    mesh.cut(opener, accepter);
    await quiet(mesh);
    await pair.openerHolds.answer(mesh, toOpener);
    await mesh.chain.setFees({ mempoolMinimum: 5_000, estimate: 6_000 });
    await closeByForce(pair, opener);
    await restartWith(mesh, opener, opener.options);
    await mesh.chain.setFees({ mempoolMinimum: 5_000, estimate: 9_000 });
    await mineAbove(mesh, 5_500);
    expect(await faultsAfterEnd(pair)).toEqual([]);
    const mixed = mesh.chain.confirmed.filter(({ transaction }) => {
      const types = transaction.isCoinbase() ? [] : typesSpentBy(mesh, transaction);
      return types.includes('p2tr') && types.includes('other');
    });
    expect(mixed.length).toBeGreaterThan(0);
  });

  it('finds them when it is restored as a light node', async () => {
    const { mesh, opener } = await taprootPair();
    mesh.chain.fund([{ script: opener.node.wallet.newAddress('p2wpkh').script, amountSat: 1_000n }]);
    await mesh.mine(20);
    const light = await makeLight(mesh, opener);
    opener.crash();
    opener.loseData();
    opener.recovery = { seed: 'restored', scanFromHeight: 50, addressGap: 40 };
    opener.start();
    await mesh.until('the node is up', () => opener.isReady);
    await quiet(mesh);
    expect(walletSat(opener)).toBe(12_001_000n);
    expect(light.fetched).not.toContain(60);
  });
});

describe('a node with a validating signer', () => {
  it('spends Taproot UTXOs, is not charged for Taproot change, and knows them while the signer is down', async () => {
    const { mesh, bob, signer } = await signerLine({ dailyLimitSat: 10_000n });
    signer.crash();
    await restartWith(mesh, bob, { addressType: 'p2tr' });
    await mesh.until('the node is up', () => bob.isReady);
    const { script, address } = bob.node.wallet.newAddress();
    signer.start();
    mesh.chain.fund([{ script, amountSat: 500_000n }]);
    await mesh.runFor(10_000);
    const api = apiOf(mesh, bob);
    const utxos = (await api.utxos({})).utxos.flatMap((utxo) => (utxo.address === address ? utxo.outpoint : []));
    const { txid } = await api.withdraw({ address: STRANGER, amountSat: 4_000n, utxos });
    await quiet(mesh);
    await mesh.mine(1);
    const { transaction } = mesh.chain.confirmed.find((each) => each.transaction.getId() === txid)!;
    expect([typesSpentBy(mesh, transaction), transaction.outs.some((each) => isP2tr(each.script))]).toEqual([
      ['p2tr'],
      true,
    ]);
    expect((await api.getinfo({})).signer).toMatchObject({ remainingSat: 6_000n });
    expect(signer.signer.context.wallet.balance()).toEqual(bob.node.wallet.balance());
    const firstScripts = ({ wallet }: { wallet: Wallet }) =>
      wallet.descriptors().map(({ descriptor }) => parseDescriptor(descriptor, 'regtest').scriptAt(0));
    expect(firstScripts(bob.node)).toEqual(firstScripts(signer.signer.context));
  });

  it('has only P2WPKH until its signer is upgraded, with the same pairing', async () => {
    const taking = vi.spyOn(RemoteKeys.prototype, 'takeTaprootAccount').mockReturnValue();
    onTestFinished(() => taking.mockRestore());
    const { mesh, bob, signer } = await signerLine();
    await restartWith(mesh, bob, { addressType: 'p2tr' });
    const api = apiOf(mesh, bob);
    await expect(api.newaddress({})).rejects.toThrow('upgrade and start the signer');
    await api.withdraw({ address: STRANGER, amountSat: 4_000n });
    expect(bob.node.wallet.listUnspent().filter(({ address }) => address.startsWith('bcrt1p'))).toEqual([]);
    taking.mockRestore();
    signer.crash();
    signer.start();
    await mesh.runFor(10_000);
    // The node must watch also the addresses that it has not given out.
    const { script, address } = signer.signer.context.wallet.newAddress('p2tr');
    expect(bob.node.wallet.owns(script)).toBe(true);
    expect((await api.newaddress({})).address).toBe(address);
  });
});
