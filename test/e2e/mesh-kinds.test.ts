/** Makes the same calls on a mesh in one process and on meshes of processes. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { findBitcoind } from '../../src/devnet/cluster/bitcoind.ts';
import { startMesh, type MeshWith, type TestNode } from '../../src/devnet/testing/testing.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { startReceiver, status } from '../harness/webhook-receiver.ts';

const kinds = [
  { kind: 'in one process', options: {}, runs: true },
  { kind: 'on processes', options: { processes: true }, runs: true },
  {
    kind: 'on processes and a bitcoind',
    options: { processes: true, chain: 'bitcoind' },
    runs: findBitcoind() !== undefined,
  },
] as const;

const eventually = <Result>(check: () => Promise<Result>): Promise<Result> =>
  vi.waitFor(check, { timeout: 30_000, interval: 100 });
const walletOf = async (node: TestNode): Promise<bigint> => (await node.balance()).onchain.confirmedSat;
const channelsOf = async (node: TestNode): Promise<bigint> => (await node.balance()).channels.localMsat;

const alarmsOf = async (node: TestNode): Promise<string[]> => (await node.getinfo()).alarms.map(({ code }) => code);

async function pay(payer: TestNode, payee: TestNode, amountMsat: bigint): Promise<void> {
  const { invoice = '' } = await payee.invoice({ amountMsat, description: 'coffee' });
  expect(await payer.pay({ invoice })).toMatchObject({ status: 'succeeded' });
}

for (const { kind, options, runs } of kinds) {
  describe.runIf(runs)(`a mesh ${kind}`, () => {
    const isBitcoind = 'chain' in options;
    let mesh: MeshWith<'alice' | 'bob'>;
    let folder: string;

    beforeAll(async () => {
      compilePrograms();
      folder = mkdtempSync(join(tmpdir(), 'mesh-kinds-'));
      mesh = await startMesh({ channels: [['alice', 'bob', 1_000_000n]], ...options });
    });

    afterAll(async () => {
      await mesh.stop();
      rmSync(folder, { recursive: true });
    });

    it('posts a webhook although its receiver was down and the node was killed', async () => {
      const receiver = await startReceiver();
      receiver.answer = (response) => response.destroy();
      const { id, secret } = await mesh.bob.createwebhook({ url: receiver.url, types: ['invoice.paid'] });
      const { next: after } = await mesh.bob.feed();
      await pay(mesh.alice, mesh.bob, 1_000n);
      await eventually(async () => expect(receiver.requests).not.toEqual([]));
      await mesh.kill('bob');
      receiver.answer = status(200);
      await mesh.restart('bob');
      await eventually(async () => expect((await mesh.bob.webhooks()).webhooks).toMatchObject([{ delivered: 1 }]));
      await mesh.bob.deletewebhook({ id });
      const { value: event } = await mesh.bob.follow({ after, types: ['invoice.paid'] }).next();
      expect(receiver.verified(secret).at(-1)).toMatchObject({ id: event?.id, data: { receivedMsat: '1000' } });
      expect(new Set(receiver.requests.map(({ headers, body }) => headers['webhook-id'] + body)).size).toBe(1);
      await pay(mesh.bob, mesh.alice, 1_000n);
    });

    it.runIf(kind === 'on processes')('answers a call that waits for the feed when its node stops', async () => {
      const { next } = await mesh.bob.feed();
      const headers = { authorization: `Bearer ${mesh.bob.token}`, expect: '100-continue' };
      const waiting = get(`${mesh.bob.url}/v1/feed?after=${next}&waitSeconds=120`, { headers, agent: false });
      // The node has the request once it says to continue.
      await once(waiting, 'continue');
      const [[response]] = await Promise.all([once(waiting, 'response'), mesh.shutDown('bob')]);
      await mesh.restart('bob');
      expect(await json(response)).toEqual({ events: [], next });
    });

    it('pays, also after a crash, at the same URL', async () => {
      const { url, token } = mesh.bob;
      await pay(mesh.alice, mesh.bob, 250_001n);
      await mesh.kill('bob');
      await expect(mesh.bob.getinfo()).rejects.toMatchObject({ kind: 'unavailable' });
      await mesh.restart(mesh.bob);
      await mesh.bob.keysend({ nodeId: mesh.alice.nodeId, amountMsat: 1_000n });
      await mesh.settle();
      expect(await channelsOf(mesh.bob)).toBe(500_249_001n);
      expect(await mesh.faults()).toEqual([]);
      expect((await fetch(`${url}/v1/info`, { headers: { authorization: `Bearer ${token}` } })).status).toBe(200);
    });

    it('keeps a withheld payment of the faucet out of blocks, and a reorg takes it back', async () => {
      const before = await walletOf(mesh.bob);
      const { txid } = await mesh.faucet('bob', '0.01 btc', { confirm: false });
      await mesh.withhold(txid, 2);
      await mesh.mine(2);
      expect((await mesh.chain()).mempool).toMatchObject([{ txid, isInNextBlock: true }]);
      expect(await walletOf(mesh.bob)).toBe(before);
      await mesh.mine(12);
      expect(await walletOf(mesh.bob)).toBe(before + 1_000_000n);
      const { height } = await mesh.chain();
      await mesh.reorg(12);
      expect(await mesh.chain()).toMatchObject({ height: height + 1, mempool: [{ txid }], withheld: [] });
      expect(await walletOf(mesh.bob)).toBe(before);
      await mesh.autoMine({ whenWaiting: true });
      await eventually(async () => expect(await walletOf(mesh.bob)).toBe(before + 1_000_000n));
      await mesh.autoMine({ everySeconds: 1 });
      await eventually(async () => expect((await mesh.chain()).height).toBeGreaterThan(height + 7));
      await mesh.autoMine({});
    });

    it('settles until a channel that was disabled during a cut is routed through again', async () => {
      const channels = [
        ['alice', 'bob'],
        ['bob', 'carol'],
      ] as const;
      const line = await startMesh({ channels, ...options });
      onTestFinished(() => line.stop());
      const payCarol = () => line.alice.keysend({ nodeId: line.carol.nodeId, amountMsat: 5_000n });
      await line.cut('bob', 'carol');
      await eventually(async () => expect((await line.bob.getinfo()).numActiveChannels).toBe(1));
      expect(await payCarol()).toMatchObject({ status: 'failed' });
      const policies = (await line.bob.graph()).channels.flatMap(({ policy1, policy2 }) => [policy1, policy2]);
      expect(policies).toContainEqual(expect.objectContaining({ disabled: true }));
      await line.settle();
      expect(await payCarol()).toMatchObject({ status: 'succeeded' });
    });

    it('refuses wrong input with its cause', async () => {
      await expect(mesh.mine(0)).rejects.toThrow('blocks: expected a whole number from 1 to 5000');
      await expect(mesh.faucet('zoe', 1_000n)).rejects.toMatchObject({ code: 'node_unknown' });
      await expect(mesh.faucet('bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4', 1_000n)).rejects.toThrow(/such as bcrt1/);
      await expect(mesh.fees({ miners: 'much' })).rejects.toThrow('miners: expected a feerate such as 50sat/vB');
      await expect(mesh.warp('-1d')).rejects.toThrow('expected a time from 1 second');
      await expect(mesh.revert({ id: '1' })).rejects.toMatchObject({ code: 'snapshot_unknown' });
      if (isBitcoind) await expect(mesh.fees({ estimate: 5_000 })).rejects.toMatchObject({ code: 'not_on_bitcoind' });
    });

    it('closes a channel by force in a fee spike, reorgs the close, and goes back to before it', async () => {
      const [before, chain] = [await channelsOf(mesh.alice), await mesh.chain()];
      const snapshot = await mesh.snapshot();
      await pay(mesh.alice, mesh.bob, 7_000_000n);
      const [{ channelId: channel = '' } = {}] = (await mesh.alice.channels()).channels;
      const closing = async () => (await mesh.alice.channel({ channel })).closing;
      await mesh.settle();
      await mesh.fees({ miners: '200sat/vB', ...(!isBitcoind && { estimate: '20sat/vB' }) });
      // A peer that hears of the close broadcasts its own commitment, and chance would decide which one the chain takes.
      await mesh.kill('bob');
      await mesh.alice.close({ channel, force: true });
      await eventually(async () => expect((await mesh.chain()).mempool).not.toEqual([]));
      await mesh.restart('bob');
      await mesh.mine(1);
      await mesh.mine(40);
      await eventually(async () => expect(await alarmsOf(mesh.alice)).toContain('unconfirmed'));
      expect(await closing()).toMatchObject({ kind: 'local', confirmations: 0 });
      await mesh.fees({});
      await mesh.mine(2);
      expect(await closing()).toMatchObject({ confirmations: 2 });
      await mesh.reorg(2);
      expect(await closing()).toMatchObject({ confirmations: 0 });
      await mesh.settle();
      expect(await mesh.faults()).toEqual([]);
      const { entries } = await mesh.alice.journal({ channel, limit: 1_000 });
      const reorged = entries.find(({ event }) => event === 'blockDisconnected')?.sequence ?? 0;
      expect(await mesh.alice.moment({ channel, sequence: reorged })).toMatchObject({ state: 'closing' });
      expect(await mesh.alice.channel({ channel })).toMatchObject({ state: 'closed' });

      await mesh.fees({ miners: 5_000 });
      await mesh.kill('bob');
      await mesh.revert(snapshot);
      expect(await mesh.chain()).toEqual(chain);
      expect(await channelsOf(mesh.alice)).toBe(before);
      await pay(mesh.bob, mesh.alice, 5_000n);
      await mesh.settle();
      expect(await mesh.faults()).toEqual([]);
    });

    it('lets an invoice expire by a warp', async () => {
      const { paymentHash, createdAt } = await mesh.bob.invoice({ amountMsat: 1_000n, description: 'tea' });
      await mesh.warp('2 weeks');
      expect((await mesh.bob.invoices({ paymentHash })).invoices).toMatchObject([{ status: 'expired' }]);
      const later = await mesh.bob.invoice({ amountMsat: 1_000n, description: 'tea' });
      expect(Math.floor((later.createdAt - createdAt) / 86_400)).toBe(14);
      expect(await mesh.alice.pay({ invoice: later.invoice ?? '' })).toMatchObject({ status: 'succeeded' });
      expect(await alarmsOf(mesh.alice)).toEqual([]);
    });

    // Each kind reads the file of another: the embedded chain that of a bitcoind, and the other way round.
    const readers = isBitcoind ? [kinds[0]] : 'processes' in options ? [kinds[1]] : [kinds[0], kinds[2]];
    it.for(readers.filter((reader) => reader.runs))('is saved, and runs $kind beside itself', async (reader) => {
      const from = join(folder, 'shop.mesh');
      await mesh.save(from);
      const before = await channelsOf(mesh.alice);
      const copy = await startMesh({ from, ...reader.options });
      try {
        await pay(copy.node('alice'), copy.node('bob'), 9_000n);
        expect((await copy.node('alice').channels()).channels).toMatchObject([{ alias: 'bob' }]);
        await copy.faucet('alice', 50_000n);
        await copy.settle();
        expect(await channelsOf(copy.node('alice'))).toBe(before - 9_000n);
        expect(await copy.faults()).toEqual([]);
      } finally {
        await copy.stop();
      }
      await pay(mesh.alice, mesh.bob, 1_000n);
      await mesh.settle();
      expect(await channelsOf(mesh.alice)).toBe(before - 1_000n);
      expect(await mesh.faults()).toEqual([]);
    });
  });
}
