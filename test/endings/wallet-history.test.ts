import { expect, it } from 'vitest';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { hold } from '../harness/crashes/flows.ts';
import { quiet, tell } from '../harness/endings/endings.ts';
import { mineAbove, toTheEnd, trial } from '../harness/mesh/adversity.ts';

const HTLC_MSAT = 50_000_000n;

/** The wallet's history, read a few entries at a time. Checks that it adds up to the wallet's balance. */
async function historyOf(mesh: Mesh, { node }: MeshNode) {
  const all = [];
  let cursor: string | undefined;
  do {
    const asked = nodeApi(node).transactions({ limit: 2, ...(cursor !== undefined && { cursor }) });
    await quiet(mesh);
    const { transactions, next } = await asked;
    all.push(...transactions);
    cursor = next;
  } while (cursor !== undefined);
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = node.wallet.balance();
  expect(all.reduce((sum, { inSat, outSat }) => sum + inSat - outSat, 0n)).toBe(
    confirmedSat + unconfirmedSat + reservedSat + immatureSat,
  );
  return all;
}

it('tells what channels cost and brought, to the sat, through a forced close and reorgs', () =>
  trial('wallet history', async (pair) => {
    const { mesh, opener, accepter, accepterHolds } = pair;
    const before = await historyOf(mesh, opener);
    expect(new Set(before.map(({ kind }) => kind))).toEqual(new Set(['deposit', 'channelOpen']));
    const [opened] = before.filter(({ kind }) => kind === 'channelOpen');
    const [channel] = [...opener.node.channels.all()];
    expect(opened!.outSat).toBe(channel!.data.fundingSatoshis + opened!.feeSat!);
    expect(opened!.channels).toHaveLength(1);
    expect(opened!.time).toBeGreaterThan(0);

    await hold(pair, opener, accepterHolds, HTLC_MSAT);
    mesh.cut(opener, accepter);
    await tell(mesh, opener, accepter, { type: 'forceClose' });
    await quiet(mesh);
    for (let blocks = 0; blocks < 8; blocks++) {
      await mineAbove(mesh);
      if (blocks % 3 === 2) {
        await mesh.reorg(2);
        await quiet(mesh);
      }
      for (const node of [opener, accepter]) await historyOf(mesh, node);
    }
    await toTheEnd(pair);
    const after = await historyOf(mesh, opener);
    const sweeps = after.filter(({ kind }) => kind === 'sweep');
    expect(sweeps.length).toBeGreaterThan(0);
    for (const { channels, feeSat, confirmations } of sweeps) {
      expect(channels).toEqual(opened!.channels);
      expect(feeSat).toBeGreaterThan(0n);
      expect(confirmations).toBeGreaterThan(0);
    }
    const asked = nodeApi(opener.node).transactions({ channel: opened!.channels[0]!.channelId });
    await quiet(mesh);
    expect((await asked).transactions.every(({ channels }) => channels.length === 1)).toBe(true);
  }));

it("the wallet's history shows a cooperative close and a withdrawal", () =>
  trial('wallet history, a close together', async (pair) => {
    const { mesh, opener, accepter } = pair;
    await tell(mesh, opener, accepter, { type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
    await quiet(mesh);
    await toTheEnd(pair);
    const { address } = accepter.node.wallet.newAddress();
    const sent = nodeApi(opener.node).withdraw({ address, amountSat: 50_000n });
    await quiet(mesh);
    const { txid, feeSat } = await sent;
    const [latest, ...others] = await historyOf(mesh, opener);
    expect(latest).toMatchObject({ txid, kind: 'withdrawal', outSat: 50_000n + feeSat, feeSat, confirmations: 0 });
    expect(latest).not.toHaveProperty('time');
    expect(others.map(({ kind }) => kind)).toContain('channelClose');
  }));
