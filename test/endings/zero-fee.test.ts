/** Channels with zero-fee commitments end in each way, between two whole nodes. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { RETURN_MS } from '../../machines/backup/peer-storage.machine.ts';
import { formatOf } from '../../machines/channel/opening/channel-type.ts';
import { sumOf } from '../../protocols/units.ts';
import { adviceOn } from '../../src/common/alarms/alarm-advice.ts';
import { auditLines, verifyTexts } from '../../src/devnet/testing/simulated/audit-lines.ts';
import { balanceFaults } from '../../src/devnet/testing/simulated/invariants/balances.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { versionFor } from '../../src/features/audit/version.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { missingMsat } from '../harness/audit/story-faults.ts';
import { makeLight } from '../harness/chain/as-light.ts';
import { expiryOf, hold } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, quiet, settled } from '../harness/endings/endings.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { lock, splice, SPLICE_IN } from '../harness/endings/splices.ts';
import {
  closeByForce,
  copyOf,
  faultsAfterEnd,
  isSpent,
  lifecycleOf,
  pinOwnCommitment,
  zeroFeePair,
} from '../harness/endings/zero-fee.ts';
import {
  closingOf,
  drain,
  mineAbove,
  mineOnly,
  mineUntil,
  paidSat,
  spenderOf,
  statuses,
  type Trial,
} from '../harness/mesh/adversity.ts';
import { Guarded } from '../harness/towers/guarded.ts';
import { Hosted } from '../harness/towers/hosted.ts';

/** The opener pays an amount that is no whole number of satoshis, so that the anchor is not empty. */
async function pay(pair: Trial, amountMsat = 50_000_500n): Promise<void> {
  const { mesh, opener, accepter, accepterHolds } = pair;
  await accepterHolds.answer(mesh, await hold(pair, opener, accepterHolds, amountMsat));
  await settled(mesh, opener, accepter);
}

describe('a channel with zero-fee commitments', () => {
  it.each([false, true])('pays, is spliced, and closes cooperatively (legacy: %s)', async (legacyClose) => {
    const pair = await zeroFeePair('cooperative', { legacyClose });
    const { mesh, opener, accepter } = pair;
    await mesh.chain.setFees({ estimate: 2_000 });
    await pay(pair);
    await splice(mesh, accepter, opener, SPLICE_IN);
    await pay(pair);
    await lock(mesh, opener, accepter);
    const api = apiOfNode(accepter.node);
    const { channelId } = (await api.channels({})).channels[0]!;
    const shown = await api.channel({ channel: channelId });
    expect(shown).toMatchObject({ channelType: ['zero_fee_commitments', 'option_scid_alias'], feeratePerKw: 0 });
    expect(shown.commitments?.local.feeSat).toBe(0n);
    await mesh.outcome(api.close({ channel: channelId }));
    await quiet(mesh);
    expect(await faultsAfterEnd(pair, /^$/)).toEqual([]);
    expect(pair.offered.size).toBe(2);
  });

  it('can be opened by the protocol for dual funding', async () => {
    const mesh = await Mesh.create({ seed: 'dual', nodes: ['opener', 'accepter'], zeroFee: true });
    const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
    for (const node of mesh.nodes) {
      node.crash();
      node.options = { dualFunding: true };
      node.start();
    }
    await mesh.runFor(1_000);
    await openBetween(mesh, opener, accepter, 1_000_000n, 0n);
    const { data } = channelOf(accepter, opener);
    expect([formatOf(data), data.dualFunding !== undefined, mesh.problems]).toEqual(['zero_fee', true, []]);
    mesh.end();
  });

  it('is closed by force through a full mempool, with HTLCs and dust in both directions', async () => {
    const pair = await zeroFeePair('full mempool');
    const { mesh, opener, accepter, openerHolds, accepterHolds } = pair;
    const toAccepter = await hold(pair, opener, accepterHolds, 60_000_000n);
    await hold(pair, opener, accepterHolds, 70_000_000n);
    await hold(pair, opener, accepterHolds, 300_000n);
    const toOpener = await hold(pair, accepter, openerHolds, 80_000_000n);
    mesh.cut(opener, accepter);
    await quiet(mesh);
    await accepterHolds.answer(mesh, toAccepter);
    await openerHolds.answer(mesh, toOpener);
    await mesh.chain.setFees({ mempoolMinimum: 5_000, estimate: 6_000 });
    await closeByForce(pair, opener);
    expect((await apiOfNode(opener.node).balance({})).channels.closingMsat).toBeGreaterThan(469_000_000n);
    await mineAbove(mesh, 5_500);
    const closing = closingOf(pair);
    expect([closing.version, mesh.chain.feeSat(closing)]).toEqual([3, 60n]);
    const pendingOf = async ({ node }: MeshNode) => (await apiOfNode(node).pending({})).channels[0]!;
    const anchorOf = async (node: MeshNode) => (await pendingOf(node)).outputs.find(({ kind }) => kind === 'anchor');
    expect(await anchorOf(opener)).toMatchObject({
      what: 'the shared anchor',
      amountSat: 240n,
      holder: 'us',
      state: 'claimed',
    });
    expect(await anchorOf(accepter)).toMatchObject({ holder: 'peer' });

    expect(await faultsAfterEnd(pair)).toEqual([]);
    expect(statuses(opener)).toEqual(['300000 failed', '60000000 succeeded', '70000000 failed']);
    expect(statuses(accepter)).toEqual(['80000000 succeeded']);
    const { channelStore, options } = opener.node;
    const lines = auditLines(channelStore.journal(0, 0, 10_000), channelStore.load(0)!.data, options.signer);
    expect(versionFor(channelStore.journal(0, 0, 10_000))).toBe(5);
    expect(missingMsat(verifyTexts(lines).story!)).toBe(0n);
  });

  it('costs a node nothing while the peer pays for its own commitment', async () => {
    const pair = await zeroFeePair('peer pays');
    const { mesh, opener, accepter } = pair;
    const from = mesh.chain.height + 1;
    await closeByForce(pair, opener);
    await mineAbove(mesh);
    expect(lifecycleOf(accepter, opener)).toEqual({ closing: { remote: 'current' } });
    expect(paidSat(mesh, accepter, from)).toBe(0n);
    expect(await faultsAfterEnd(pair)).toEqual([]);
  });

  it('is closed by the peer after three blocks if a node without coins fails it', async () => {
    const pair = await zeroFeePair('no coins');
    const { mesh, opener, accepter } = pair;
    await drain(mesh, accepter, opener);
    const api = apiOfNode(accepter.node);
    const { channelId } = (await api.channels({})).channels[0]!;
    const { reserveWarning } = await mesh.outcome(api.close({ channel: channelId, force: true }));
    expect(reserveWarning).toMatch(/the commitment has no fee of its own/);
    await quiet(mesh);
    const from = mesh.chain.height;
    await mineUntil(mesh, 'a commitment confirms', () => isSpent(pair));
    expect(mesh.chain.height - from).toBe(4);
    expect(await faultsAfterEnd(pair, /sends error|no_fee_coins|fee_reserve_low/)).toEqual([]);
    expect(walletSat(accepter)).toBeGreaterThan(399_000n);
  });

  it('advises a deposit, and not to wait, while a commitment without a fee stays unconfirmed', async () => {
    const pair = await zeroFeePair('advice');
    const { mesh, opener, accepter } = pair;
    await drain(mesh, accepter, opener);
    opener.crash();
    await closeByForce(pair, accepter);
    const alarm = () => accepter.node.alarms.list().find(({ code }) => code === 'unconfirmed');
    await mineUntil(mesh, 'the alarm is raised', () => alarm() !== undefined);
    expect(adviceOn(alarm()!)).toMatch(/needs a CPFP transaction.*runnel newaddress/);
    expect(adviceOn(alarm()!)).not.toMatch(/feerates fall/);
  });

  it('books the shared anchor that it takes as dust, and no fee as income', async () => {
    const pair = await zeroFeePair('anchor in the ledger');
    const { mesh, opener } = pair;
    await pay(pair);
    await closeByForce(pair, opener);
    expect(await faultsAfterEnd(pair)).toEqual([]);
    const { entries } = await mesh.outcome(apiOfNode(opener.node).bookentries({}));
    const gains = entries.filter(({ kind, amountMsat }) => amountMsat > 0n && /Fee$|^dust$/.test(kind));
    expect(gains).toMatchObject([{ kind: 'dust', amountMsat: 1_000n }]);
  });

  it("lets a node without coins pay for the peer's pinned commitment, and claim its HTLC in time", async () => {
    const pair = await zeroFeePair('pinned');
    const { mesh, opener, accepter, accepterHolds } = pair;
    await drain(mesh, accepter, opener);
    const hash = await hold(pair, opener, accepterHolds, 100_000_000n);
    const expiry = expiryOf(opener, accepter);
    await pinOwnCommitment(pair);
    await accepterHolds.answer(mesh, hash);
    await mesh.chain.setFees({ estimate: 1_000 });
    const block = () => mineAbove(mesh, 900);
    await mineUntil(mesh, 'the channel fails', () => lifecycleOf(accepter, opener) === 'failed', block);
    const { channels, onchain } = await apiOfNode(accepter.node).balance({});
    expect([channels.closingMsat, onchain.unconfirmedSat > 395_000n]).toEqual([100_000_000n, true]);
    await mineUntil(mesh, 'a commitment confirms', () => isSpent(pair), block);
    expect(mesh.chain.height).toBeLessThan(expiry - 12);
    const closing = closingOf({ ...pair, opener: accepter, accepter: opener });
    const child = spenderOf(mesh, closing.getHash(), 0)!.transaction;
    expect(mesh.chain.spentBy(child).map(({ value }) => value)).toEqual([0n, 400_000n]);
    opener.start();
    await mesh.everybodySees();
    expect(balanceFaults(mesh)).toEqual([]);
    expect(await faultsAfterEnd(pair, /sends error|fee_reserve_low/)).toEqual([]);
    expect(walletSat(accepter)).toBeGreaterThan(495_000n);
    const { channelStore, options } = accepter.node;
    const lines = auditLines(channelStore.journal(0, 0, 10_000), channelStore.load(0)!.data, options.signer);
    const [share] = verifyTexts(lines).story!.flow!.shares;
    expect(share).toMatchObject({ party: 'node', amountMsat: `${walletSat(accepter)}000` });
  });

  it('does not outbid a better child on the shared anchor while nothing is urgent', async () => {
    const pair = await zeroFeePair('allies');
    const { mesh, opener, accepter } = pair;
    await closeByForce(pair, opener);
    const txid = channelOf(opener, accepter).bump!.ownTxid;
    await mesh.outcome(apiOfNode(opener.node).bumpfee({ txid, feeratePerKw: 2_000 }));
    const from = mesh.chain.height + 1;
    for (let blocks = 0; blocks < 12; blocks++) await mineOnly(mesh);
    await mineAbove(mesh);
    expect([isSpent(pair), paidSat(mesh, accepter, from)]).toEqual([true, 0n]);
    expect(await faultsAfterEnd(pair)).toEqual([]);
  });

  it('gives its child no more coins than nodes relay', async () => {
    const pair = await zeroFeePair('small coins');
    const { mesh, opener, accepter } = pair;
    await drain(mesh, accepter, opener);
    const script = () => accepter.node.wallet.newAddress().script;
    mesh.chain.fund(Array.from({ length: 20 }, script).map((each) => ({ script: each, amountSat: 5_000n })));
    await mesh.everybodySees();
    await mesh.chain.setFees({ estimate: 14_000 });
    opener.crash();
    await closeByForce(pair, accepter);
    const alarm = accepter.node.alarms.list().find(({ code }) => code === 'no_fee_coins');
    expect([alarm?.message, mesh.chain.hasUnconfirmed]).toEqual([
      expect.stringMatching(/deposit a single UTXO of/),
      false,
    ]);
    await mesh.chain.setFees({ estimate: 6_000 });
    await mineAbove(mesh);
    await mineAbove(mesh);
    expect(lifecycleOf(accepter, opener)).toEqual({ closing: 'local' });
  });

  it.each([
    ['waits for a splice that pays well', 3_000, 1_200_000n],
    ['replaces a splice that pays too little', 300, 1_000_000n],
  ])('%s when it is closed by force', async (_name, feeratePerKw, capacitySat) => {
    const pair = await zeroFeePair('splice');
    const { mesh, opener, accepter } = pair;
    await mesh.chain.setFees({ estimate: 300 });
    await splice(mesh, opener, accepter, { ...SPLICE_IN, feeratePerKw });
    await mesh.chain.setFees({ estimate: 2_000 });
    await closeByForce(pair, accepter);
    await mineUntil(mesh, 'a commitment confirms', () => isSpent(pair));
    expect(sumOf(closingOf(pair).outs.map(({ value }) => value))).toBe(capacitySat);
    expect(await faultsAfterEnd(pair)).toEqual([]);
  });

  it("is punished, also for an HTLC transaction in the revoked commitment's own block", async () => {
    const pair = await zeroFeePair('penalty', { policyOf: () => ({ toSelfDelay: 40 }) });
    const { mesh, opener, accepter, openerHolds, accepterHolds } = pair;
    const hash = await hold(pair, accepter, openerHolds, 80_000_000n);
    const held = await hold(pair, opener, accepterHolds, 60_000_000n);
    const copy = copyCommitment(channelOf(opener, accepter), opener.node.options.signer, (each) =>
      openerHolds.preimage(each),
    );
    await openerHolds.answer(mesh, hash);
    await accepterHolds.answer(mesh, held);
    await settled(mesh, opener, accepter);
    opener.crash();
    const before = walletSat(accepter);
    await mineOnly(mesh, [copy.commitment, ...copy.htlcTransactions.filter(({ locktime }) => locktime === 0)]);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener));
    expect(walletSat(accepter) - before).toBeGreaterThan(995_000n);
    expect((await apiOfNode(accepter.node).books({})).isBalanced).toBe(true);
  });

  it('still ends if a reorg removes a revoked commitment for good', async () => {
    const pair = await zeroFeePair('reorg', { policyOf: () => ({ toSelfDelay: 40 }) });
    const { mesh, opener, accepter } = pair;
    const { commitment } = copyOf(opener, accepter);
    await pay(pair);
    opener.crash();
    const before = walletSat(accepter);
    await mineOnly(mesh, [commitment]);
    await mesh.reorg(1);
    await quiet(mesh);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener));
    expect(walletSat(accepter) - before).toBeGreaterThan(445_000n);
  });

  it.each(['own', "somebody else's"])('is guarded by a tower (%s)', async (whose) => {
    const hosted = whose === 'own' ? undefined : await Hosted.open('zero-fee', true);
    const guarded = hosted?.guarded ?? (await Guarded.open('zero-fee', undefined, true));
    await (hosted === undefined ? guarded.attic.watchFor(guarded.bob) : hosted.add(guarded.attic));
    const copy = await guarded.keepAndPay();
    await guarded.mesh.runFor(60_000);
    guarded.bob.crash();
    await guarded.cheat(copy);
    await mineAbove(guarded.mesh);
    expect([copy.commitment.version, guarded.penaltyOf(copy) !== undefined]).toEqual([3, true]);
    expect(guarded.problems).toEqual([]);
    guarded.mesh.end();
  });

  it("ends at a light node that restores it from the peer's copy after its balance was swept", async () => {
    const pair = await zeroFeePair('swept');
    const { mesh, opener, accepter } = pair;
    await mesh.runFor(RETURN_MS + 5_000);
    mesh.cut(opener, accepter);
    await closeByForce(pair, opener);
    for (let blocks = 0; blocks < 20; blocks++) await mineAbove(mesh);
    await makeLight(mesh, accepter);
    accepter.crash();
    accepter.loseData();
    accepter.recovery = { seed: 'restored' };
    accepter.start();
    mesh.heal(opener, accepter);
    await mesh.until('it is ready', () => accepter.isReady);
    await mesh.outcome(mesh.connect(accepter, opener));
    await mesh.until('it has the channel', () => accepter.node.channels.known().length === 1);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener));
  });

  it('comes back from a backup', async () => {
    const pair = await zeroFeePair('backup');
    const { mesh, opener, accepter } = pair;
    await pay(pair);
    await mesh.runFor(5_000);
    const [backup, before] = [accepter.backup!, walletSat(accepter)];
    expect(backup).toMatch(/^runnel-channel-backup v3 /);
    accepter.crash();
    accepter.loseData();
    accepter.recovery = { backup };
    accepter.start();
    await mesh.runFor(120_000);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener));
    expect(walletSat(accepter) - before).toBeGreaterThan(449_000n);
  });
});

describe('a node whose backend cannot relay zero-fee commitments', () => {
  async function restartOnOldBackend({ mesh }: Trial, node: MeshNode): Promise<void> {
    node.crash();
    node.options = { relaysZeroFee: () => false };
    node.start();
    await mesh.runFor(60_000);
  }

  it('raises an alarm for such a channel and refuses its HTLCs', async () => {
    const pair = await zeroFeePair('old backend');
    const { mesh, opener, accepter } = pair;
    await restartOnOldBackend(pair, accepter);
    expect(accepter.node.alarms.list()).toMatchObject([
      { code: 'cannot_broadcast', advice: expect.stringMatching(/Bitcoin Core 29/) },
    ]);
    await mesh.outcome(mesh.keysend(opener, accepter, 10_000_000n));
    await mesh.runFor(120_000);
    expect(statuses(opener)).toEqual(['10000000 failed']);
  });

  it.each(['opener', 'accepter'])('gets a channel with anchors as the %s', async (name) => {
    const pair = await zeroFeePair('old backend');
    const { mesh, opener, accepter } = pair;
    await restartOnOldBackend(pair, mesh.named(name));
    await mesh.outcome(mesh.openChannel(opener, accepter, 500_000n));
    expect([...opener.node.channels.all()].map(({ data }) => data.feeratePerKw)).toEqual([0, 1_000]);
  });
});
