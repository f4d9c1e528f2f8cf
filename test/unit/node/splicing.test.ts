// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { QUIESCENCE_MS } from '../../../src/lightning/channels/quiescence-watch.ts';
import type { SpliceOrder } from '../../../src/lightning/channels/splicing/splicer.ts';
import { channelsOf } from '../../harness/backup/lossy-mesh.ts';
import { ELSEWHERE } from '../../harness/channel/splices.ts';
import { hearFrom } from '../../harness/endings/new-key.ts';
import { apiOf } from '../../harness/opening/trio.ts';

/** Alice, Bob and Carol stand in a line. */
async function setUp() {
  const mesh = await Mesh.create({ seed: 'splicing', nodes: ['alice', 'bob', 'carol'] });
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 300_000_000n }));
  await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n, { pushMsat: 300_000_000n }));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(120_000);
  return { mesh, alice, bob, carol };
}

const lastOf = (node: MeshNode) => channelsOf(node).at(-1)!;
const splice = (node: MeshNode, order: SpliceOrder) => node.node.splicer.splice(lastOf(node), order);
const IN = { kind: 'in', amountSat: 500_000n, feeratePerKw: 1_000 } as const;
const OUT = { kind: 'out', output: { script: ELSEWHERE, amountSat: 100_000n }, feeratePerKw: 1_000 } as const;

async function lock(mesh: Mesh) {
  await mesh.runFor(1_000);
  await mesh.mine(1);
  await mesh.runFor(1_000);
}

async function paid(mesh: Mesh, payer: MeshNode, payee: MeshNode, amountSat: bigint) {
  const hash = await mesh.outcome(mesh.pay(payer, payee, amountSat * 1000n));
  await mesh.runFor(120_000);
  return payer.node.payments.getPayment(hash).status;
}

describe('a node that splices', () => {
  it('adds coins of its wallet, and pays the fee of the preview', async () => {
    const { mesh, carol, bob } = await setUp();
    const { confirmedSat } = carol.node.wallet.balance();
    const { feeSat } = carol.node.splicer.preview(lastOf(carol), IN);
    expect(carol.node.wallet.reservations()).toEqual([]);
    expect(await mesh.outcome(splice(carol, IN))).toMatchObject({ isBroadcast: true, splice: { feeSat } });
    await lock(mesh);
    expect(lastOf(bob).data).toMatchObject({ fundingSatoshis: 1_500_000n, toRemoteMsat: 800_000_000n });
    expect(carol.node.wallet.balance()).toMatchObject({
      confirmedSat: confirmedSat - 500_000n - feeSat,
      reservedSat: 0n,
    });
    expect([mesh.problems, journalFaults(mesh)]).toEqual([[], []]);
  });

  it('brings no unconfirmed coin, since the peer may forbid that', async () => {
    const { mesh, carol } = await setUp();
    const { wallet } = carol.node;
    const outputs = [{ script: wallet.newAddress().script, amountSat: wallet.balance().confirmedSat - 100_000n }];
    wallet.recordTransaction(wallet.fundTransaction({ outputs, feeratePerKw: 1_000, reference: 'all' }).transaction);
    await expect(mesh.outcome(splice(carol, IN))).rejects.toThrow('only confirmed UTXOs');
    expect(wallet.reservations()).toEqual([]);
  });

  it('does not pay the same output from two channels at once', async () => {
    const { mesh, bob } = await setUp();
    const fromFirst = (order: SpliceOrder) => mesh.outcome(bob.node.splicer.splice(channelsOf(bob)[0]!, order));
    await mesh.outcome(splice(bob, OUT));
    await expect(fromFirst(OUT)).rejects.toThrow('pays the same amount to that address');
    const output = { ...OUT.output, amountSat: 100_001n };
    expect(await fromFirst({ ...OUT, output })).toMatchObject({ isBroadcast: true });
  });

  it.each([1, 2])(
    'keeps a young channel whose splice is locked by block %d, after the peer locked it',
    async (depth) => {
      const policyOf = () => ({ minimumDepth: depth });
      const mesh = await Mesh.create({ seed: 'young channel', nodes: ['alice', 'bob'], policyOf });
      const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
      await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
      for (let block = 0; block < depth; block++) await lock(mesh);
      const { splice: made } = await mesh.outcome(splice(alice, OUT));
      for (let block = 1; block < depth; block++) await lock(mesh);
      bob.isChainAway = true;
      await lock(mesh);
      bob.isChainAway = false;
      await mesh.everybodySees();
      await mesh.runFor(1_000);
      expect(channelsOf(bob)).toMatchObject([{ lifecycle: 'normal', data: { funding: made.funding } }]);
    },
  );

  it('reads the transaction of a coin from its block if an earlier version did not keep it', async () => {
    const { mesh, carol } = await setUp();
    carol.database.run('DELETE FROM wallet_parents');
    expect(await mesh.outcome(splice(carol, IN))).toMatchObject({ isBroadcast: true });
  });

  it('loses no payment of its own or of others across a splice, its replacement and its announcement', async () => {
    const { mesh, alice, bob, carol } = await setUp();
    const sent: [MeshNode, Promise<Uint8Array>][] = [];
    const traffic = async (rounds: number) => {
      for (let round = 0; round < rounds; round++) {
        for (const [payer, payee] of [
          [alice, carol],
          [carol, alice],
          [bob, carol],
        ] as const)
          sent.push([payer, mesh.pay(payer, payee, 1_000_000n)]);
        await mesh.runFor(60);
      }
    };
    await traffic(2);
    const first = splice(bob, OUT);
    await traffic(8);
    await mesh.outcome(first);
    const second = splice(bob, { kind: 'replace', feeratePerKw: 2_000 });
    await traffic(8);
    const { splice: replacement } = await mesh.outcome(second);
    for (let block = 0; block < 7; block++) {
      await mesh.mine(1);
      await traffic(2);
    }
    await mesh.runFor(120_000);
    await traffic(1);
    await mesh.settle();
    const statuses = await Promise.all(sent.map(async ([payer, hash]) => payer.node.payments.getPayment(await hash)));
    expect(statuses.filter(({ status, attempts }) => status !== 'succeeded' || attempts.length > 1)).toEqual([]);
    const { data } = lastOf(carol);
    expect(data.funding).toEqual(replacement.funding);
    expect(alice.node.graph.policy(data.shortChannelId!, 0)).toBeDefined();
    expect([mesh.problems, journalFaults(mesh)]).toEqual([[], []]);
  });

  it('does not take a splice that confirmed while it was down for a close', async () => {
    const { mesh, bob, carol } = await setUp();
    await mesh.outcome(splice(bob, OUT));
    await mesh.runFor(1_000);
    carol.crash();
    await mesh.mine(10);
    await mesh.settle();
    expect([lastOf(carol).lifecycle, lastOf(carol).data.formerFundings?.length]).toEqual(['normal', 1]);
  });

  it('takes 4 MB of negotiations a day from a peer, and hangs up on more', async () => {
    const { mesh, bob, carol } = await setUp();
    const { channelId } = lastOf(carol).data;
    const abort = encodeMessage({ type: 'tx_abort', channelId: channelId!, data: new Uint8Array(65_000) });
    let echoes = 0;
    carol.loses = (type) => type === 'tx_abort' && ++echoes > 0;
    bob.node.peers.send(carol.nodeId, Array(70).fill(abort));
    await mesh.runFor(10_000);
    expect(echoes).toBe(1);
    expect(mesh.problems).toContainEqual(expect.stringContaining('at most 4000000 bytes a day'));
    await mesh.runFor(600_000);
    expect(await mesh.outcome(splice(bob, OUT))).toMatchObject({ isBroadcast: true });
  });

  it('gives a pause its whole minute after the peer has aborted an earlier one', async () => {
    const { mesh, bob, carol } = await setUp();
    bob.loses = (type) => type === 'splice_ack' || type === 'tx_abort';
    const aborted = expect(splice(carol, OUT)).rejects.toMatchObject({ code: 'splice_failed' });
    await mesh.runFor(30_000);
    await hearFrom(mesh, carol, bob, { type: 'tx_abort', data: new Uint8Array() });
    await mesh.outcome(aborted);
    await mesh.runFor(1_000);
    expect([lastOf(carol).isPaused, lastOf(carol).value.connection]).toEqual([false, 'online']);
    splice(carol, OUT).catch(() => {});
    await mesh.runFor(QUIESCENCE_MS - 1_000);
    expect(lastOf(carol).isPaused).toBe(true);
    await mesh.runFor(2_000);
    expect(lastOf(carol).isPaused).toBe(false);
  });

  it('frees its coins after a minute if the peer falls silent', async () => {
    const { mesh, bob, carol } = await setUp();
    bob.loses = (type) => type === 'tx_complete';
    await expect(mesh.outcome(splice(carol, IN))).rejects.toMatchObject({ code: 'splice_failed' });
    expect(carol.node.wallet.reservations()).toEqual([]);
  });

  it('keeps its coins through a restart while the splice is being signed, and completes it', async () => {
    const { mesh, bob, carol } = await setUp();
    bob.loses = (type) => type === 'tx_signatures';
    expect(await mesh.outcome(splice(carol, IN))).toMatchObject({ isBroadcast: false });
    carol.crash();
    carol.start();
    await mesh.runFor(100);
    expect(carol.node.wallet.balance().reservedSat).toBeGreaterThan(0n);
    bob.loses = () => false;
    await mesh.runFor(130_000);
    await lock(mesh);
    expect([lastOf(bob).data.fundingSatoshis, carol.node.wallet.reservations()]).toEqual([1_500_000n, []]);
  });

  it.each(['commitment_signed', 'tx_signatures'])(
    'frees its coins after half an hour without the %s of the peer, also across a restart',
    async (lost) => {
      const { mesh, bob, carol } = await setUp();
      bob.loses = (type) => type === lost;
      await mesh.outcome(splice(carol, IN));
      carol.crash();
      carol.start();
      await mesh.runFor(29 * 60_000);
      expect(carol.node.wallet.balance().reservedSat).toBeGreaterThan(0n);
      await mesh.runFor(2 * 60_000);
      expect([carol.node.wallet.reservations(), lastOf(carol).value.funding]).toEqual([
        [],
        { signing: 'withoutCoins' },
      ]);
      expect(journalFaults(mesh)).toEqual([]);
    },
  );

  it('pays again after it has given up a splice while the peer was away', async () => {
    const { mesh, bob, carol } = await setUp();
    carol.loses = (type) => type === 'commitment_signed';
    await mesh.outcome(splice(carol, IN));
    bob.crash();
    await mesh.runFor(31 * 60_000);
    carol.loses = () => false;
    bob.start();
    await mesh.runFor(600_000);
    expect(await paid(mesh, carol, bob, 1_000n)).toBe('succeeded');
    expect([lastOf(bob).data.splices, journalFaults(mesh)]).toEqual([undefined, []]);
  });
});

describe('a channel with a pending splice', () => {
  it('takes and forwards at most 250,000 sat at a time, until the splice is deep', async () => {
    const { mesh, alice, bob, carol } = await setUp();
    await mesh.outcome(splice(carol, IN));
    await mesh.runFor(1_000);
    expect(await paid(mesh, bob, carol, 250_001n)).toBe('failed');
    expect(await paid(mesh, alice, carol, 250_001n)).toBe('failed');
    expect(await paid(mesh, bob, carol, 250_000n)).toBe('succeeded');
    await lock(mesh);
    expect(await paid(mesh, bob, carol, 250_001n)).toBe('succeeded');
  });

  it("has the limit again if a reorg removes a splice before the peer's lock has come", async () => {
    const { mesh, bob, carol } = await setUp();
    await mesh.outcome(splice(bob, OUT));
    bob.loses = carol.loses = (type) => type === 'splice_locked';
    await lock(mesh);
    await mesh.reorg(1);
    await mesh.runFor(1_000);
    expect(lastOf(carol).data.splices).toMatchObject([{ isLockedLocally: true, confirmation: undefined }]);
    expect(await paid(mesh, bob, carol, 250_001n)).toBe('failed');
  });

  it('makes the node warn of an invoice above the limit, and log the payment that it refuses', async () => {
    const { mesh, bob, carol } = await setUp();
    const info = vi.spyOn(carol.node.options.logger, 'info');
    onTestFinished(() => info.mockRestore());
    const warning = async (amountMsat: bigint) => {
      const { paymentHash, inboundWarning } = await mesh.outcome(apiOf(carol).invoice({ amountMsat }));
      // An open invoice would take room from the next one.
      await mesh.outcome(apiOf(carol).cancelinvoice({ paymentHash }));
      return inboundWarning;
    };
    await mesh.outcome(splice(carol, IN));
    expect(await warning(250_000_000n)).toBeUndefined();
    expect(await warning(250_000_001n)).toMatch(/until a splice has enough confirmations.* only 250\u202f000 sat/);
    await paid(mesh, bob, carol, 250_001n);
    expect(info).toHaveBeenCalledWith(expect.anything(), expect.stringMatching(/refused an HTLC.* during a splice/));
    await lock(mesh);
    expect(await warning(250_000_001n)).toBeUndefined();
  });

  it('does not come about while more than that is in flight, and the owner is told why', async () => {
    const { mesh, bob, carol } = await setUp();
    carol.loses = (type) => type === 'update_fulfill_htlc' || (type === 'commitment_signed' && isAdded());
    const isAdded = () => [...lastOf(carol).htlcs.rows()].some(({ removal }) => removal !== undefined);
    void mesh.pay(bob, carol, 250_001_000n);
    await mesh.runFor(2_000);
    await expect(mesh.outcome(splice(bob, OUT))).rejects.toThrow(
      /got 250\u202f001 sat: .* or raise channel.max_unbacked_sat/,
    );
  });

  it('does not come about either if the peer asks for it while more is in flight', async () => {
    const { mesh, bob, carol } = await setUp();
    const { invoice } = await mesh.outcome(apiOf(carol).holdinvoice({ amountMsat: 250_001_000n }));
    await mesh.outcome(bob.node.payments.pay({ invoice: invoice! }));
    await mesh.runFor(2_000);
    bob.crash();
    bob.options = { maxUnbackedSat: 1_000_000n };
    bob.start();
    await mesh.runFor(130_000);
    await expect(mesh.outcome(splice(bob, OUT))).rejects.toThrow(/the peer declined: \D+ too much money at risk \D+$/);
    const events = carol.node.channelStore.journal(lastOf(carol).index, 0, 1_000).map(({ entry }) => entry.event);
    expect(events).toContainEqual({ type: 'abortSplice', reason: expect.stringMatching(/got 250\s001/) });
    expect(await paid(mesh, bob, carol, 1_000n)).toBe('succeeded');
    expect([lastOf(carol).data.splices, journalFaults(mesh)]).toEqual([undefined, []]);
  });
});
