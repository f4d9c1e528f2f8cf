/** What the owner of a node sees of a dual funding. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { sumOf } from '../../../protocols/units.ts';
import { formatSat } from '../../../src/common/amounts.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../../harness/api/api-of.ts';
import { render } from '../../harness/cli/render.ts';
import { loseFrom, mine, quiet, usable } from '../../harness/endings/endings.ts';
import { attemptsAt, dualPair, openDual } from '../../harness/opening/dual.ts';

const WALLET_SAT = COIN_SAT * BigInt(COINS_PER_NODE);

async function shownSat({ node }: MeshNode): Promise<bigint> {
  const { onchain, channels } = await apiOfNode(node).balance({});
  const inChannelsMsat = channels.localMsat + channels.openingMsat + channels.closingMsat;
  return sumOf([onchain.confirmedSat, onchain.unconfirmedSat, onchain.reservedSat, inChannelsMsat / 1_000n]);
}

describe('a dual funding', () => {
  it('shows both amounts and each attempt, and balances that add up through a replacement and a reorg', async () => {
    const pair = await dualPair('views', 400_000n);
    const { mesh, opener, accepter } = pair;
    const api = apiOfNode(opener.node);
    const expectNothingLost = async (): Promise<void> => {
      for (const each of mesh.nodes) {
        const { channels } = await apiOfNode(each.node).channels({});
        expect((await shownSat(each)) + channels[0]!.dualFunding!.ownFeeSat).toBe(WALLET_SAT);
      }
    };
    const opened = await openDual(pair);
    const { fundingTxid: txid, channelId } = opened;
    expect(render('open', opened)).toMatch(
      /our contribution +1\u202f000\u202f000 sat\npeer's contribution +400\u202f000 sat\n[^\n]+$/,
    );
    expect(
      render('getinfo', { ...(await apiOfNode(accepter.node).getinfo({})), version: '', apiPort: 0 }, true),
    ).toContain(`400\u202f000 sat for ${opener.nodeId}`);
    await expectNothingLost();

    const { feeSat } = await mesh.outcome(api.estimatefee({ action: 'bumpfee', txid, feeratePerKw: 1_500 }));
    const bumped = await mesh.outcome(api.bumpfee({ txid: txid.slice(0, 8), feeratePerKw: 1_500 }));
    await quiet(mesh);
    expect(bumped).toMatchObject({ kind: 'replacement', feeSat });
    await expectNothingLost();
    for (const channel of [opened.fundingOutpoint, txid, bumped.txid.slice(0, 16)])
      expect((await api.channel({ channel })).channelId).toBe(channelId);
    const pending = render('pending', await api.pending({}));
    expect(pending).toMatch(new RegExp(`runnel bumpfee ${bumped.txid.slice(0, 16)}.*${txid}.*${bumped.txid}`, 's'));
    expect(pending).not.toMatch(/splic|push/i);

    mesh.chain.mineOnly(attemptsAt(opener, accepter).slice(0, 1));
    await mesh.everybodySees();
    await expectNothingLost();
    await mesh.reorg(1, []);
    await expectNothingLost();
    await mesh.mine(3);
    await usable(mesh);
    await expectNothingLost();
  });

  it('raises no alarm at a node with one coin, which hears that it has to wait for the block', async () => {
    const pair = await dualPair('one coin', 400_000n);
    const { mesh, opener } = pair;
    const api = apiOfNode(opener.node);
    await mesh.outcome(api.consolidate({}));
    await mine(mesh);
    expect(await openDual(pair, 1_000_000n, { private: false })).not.toHaveProperty('reserveWarning');
    mesh.chain.mineOnly([]);
    await mesh.everybodySees();
    await quiet(mesh);
    const { onchain, alarms } = await api.overview({});
    expect([onchain.confirmedSat, onchain.reservedSat, onchain.warning, alarms]).toEqual([0n, 0n, undefined, []]);
    const cause = {
      hint: expect.stringContaining(
        `wait: ${formatSat(onchain.unconfirmedSat)} is the change of a dual-funded channel`,
      ),
      details: { awaitedChangeSat: onchain.unconfirmedSat },
    };
    const { address } = await api.newaddress({});
    await expect(openDual(pair)).rejects.toMatchObject(cause);
    for (const amount of [{ amountSat: 50_000n }, { all: true }])
      await expect(mesh.outcome(api.withdraw({ address, ...amount }))).rejects.toMatchObject(cause);
    await mine(mesh);
    await openDual(pair);
  });

  it('warns of missing signatures, and counts our coins once when it is given up', async () => {
    const pair = await dualPair('unsigned', 4_000_000n);
    const { mesh, opener, accepter } = pair;
    const api = apiOfNode(opener.node);
    loseFrom(accepter, opener.nodeId, 'tx_signatures');
    const { warning, channelId: channel, dualFunding } = await openDual(pair);
    expect(warning).toContain("the peer's signatures have not arrived");
    expect((await api.pending({})).channels[0]?.text).toContain("waits for the peer's signatures");
    expect((await shownSat(opener)) + dualFunding!.ownFeeSat).toBe(WALLET_SAT);
    const closed = await mesh.outcome(api.close({ channel, force: true }));
    expect(render('close', closed)).toContain('reclaims any UTXOs');
    await quiet(mesh);
    const { channels, transactions } = await api.pending({});
    expect(channels[0]?.text).toContain('our inputs are spent back to the wallet');
    expect((await shownSat(opener)) + transactions[0]!.feeSat!).toBe(WALLET_SAT);
  });
});
