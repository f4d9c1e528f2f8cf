/** An attacker opens zero-fee channels in which the node has next to nothing, and fails them. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { nodeApi } from '../../src/features/all/node.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, openBetween, quiet, tell, usable } from '../harness/endings/endings.ts';
import { closeByForce } from '../harness/endings/zero-fee.ts';
import { confirmedSat, fundingSpent, meshOf, pairOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

const DAILY_LIMIT_SAT = 5_000n;

/** The attacker opens twelve channels of 20,000 sat, sends `error` in each at 7 sat/vB, and pays for no commitment. */
async function attacked({ zeroFee = true, pushMsat = 0n, utxosSat = [50_000n, 50_000n, 50_000n, 50_000n] }) {
  const mesh = await meshOf('empty', ['attacker', 'node', 'payer'], { zeroFee });
  const [attacker, node, payer] = [mesh.named('attacker'), mesh.named('node'), mesh.named('payer')];
  await openBetween(mesh, payer, node, 1_000_000n, 0n);
  await mesh.outcome(mesh.connect(attacker, node));
  const feerates = { fundingFeeratePerKw: 253, feeratePerKw: 253 };
  const terms = { nodeId: node.nodeId, amountSat: 20_000n, pushMsat, announce: false, ...feerates };
  for (let rounds = 0; rounds < 3; rounds++) {
    for (let each = 0; each < 4; each++) await mesh.outcome(attacker.node.opener.open([terms]));
    await quiet(mesh);
    await mineAbove(mesh);
    await usable(mesh);
  }
  await withCoins(mesh, node, utxosSat);
  const beforeSat = walletSat(node);
  await mesh.chain.setFees({ estimate: 1_750 });
  attacker.node.sweeper.update = async () => {};
  for (const { index: channelIndex } of attacker.node.channels.ofPeer(node.nodeId))
    attacker.node.dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'forceClose' } });
  await quiet(mesh);
  attacker.crash();
  for (let blocks = 0; blocks < 4; blocks++) await mineOnly(mesh);
  const waiting = () => node.node.channels.ofPeer(attacker.nodeId).filter(({ data }) => !data.fundingSpend);
  const mine = async (blocks: number): Promise<void> => {
    for (let each = 0; each < blocks; each++) await mineAbove(mesh);
  };
  return { mesh, node, payer, waiting, mine, lostSat: () => beforeSat - walletSat(node) };
}

describe('twelve empty channels that an attacker fails', () => {
  it('cost at most 5,000 sat a day, also across a restart', async () => {
    const { mesh, node, waiting, mine, lostSat } = await attacked({});
    await mine(8);
    await restart(mesh, node, true);
    await mine(8);
    await mesh.mine(120);
    await mine(4);
    expect(waiting()).toHaveLength(10);
    expect(lostSat()).toBeLessThanOrEqual(DAILY_LIMIT_SAT);
    await mine(20);
    expect(waiting()).toHaveLength(8);
    expect(lostSat()).toBeLessThanOrEqual(2n * DAILY_LIMIT_SAT);
  });

  it('cost nothing if they have anchors', async () => {
    const { mesh, node, payer, mine, lostSat } = await attacked({ zeroFee: false, utxosSat: [200_000n, 200_000n] });
    expect(await pays(mesh, payer, node, 300_000_000n)).toBe('succeeded');
    await mine(20);
    expect(lostSat()).toBe(0n);
  });

  it.each([0n, 4_900_000n])('hold one UTXO at a time, and stop no payment (our balance: %d msat)', async (pushMsat) => {
    const { mesh, node, payer } = await attacked({ pushMsat, utxosSat: Array<bigint>(4).fill(130_000n) });
    expect(confirmedSat(node)).toBe(390_000n);
    expect(await pays(mesh, payer, node, 300_000_000n)).toBe('succeeded');
  });

  it.each([
    ['the fee reserve needs', [40_000n, 40_000n, 40_000n]],
    ['is most of the wallet', [3_000_000n, ...Array<bigint>(100).fill(2_000n)]],
  ])('take no UTXO that %s', async (_name, utxosSat) => {
    const { node, mine, lostSat } = await attacked({ utxosSat });
    expect(confirmedSat(node)).toBe(walletSat(node));
    await mine(3);
    expect(lostSat()).toBe(0n);
  });

  it('are closed beyond the limit by the owner', async () => {
    const { mesh, node, waiting, mine } = await attacked({});
    await mine(4);
    const txid = waiting()[0]!.bump!.ownTxid;
    await mesh.outcome(nodeApi(node.node).bumpfee({ txid, feeratePerKw: 1_750 }));
    await mine(2);
    expect(waiting()).toHaveLength(9);
  });
});

it("pays for the owner's force close of an empty channel with the only UTXO", async () => {
  const pair = await pairOf('own close', true, 0n);
  await withCoins(pair.mesh, pair.accepter, [50_000n]);
  pair.opener.crash();
  await closeByForce(pair, pair.accepter);
  await mineAbove(pair.mesh);
  expect(fundingSpent(pair)).toBe(true);
});

it('ties up no UTXO for a channel whose funding transaction does not exist', async () => {
  const mesh = await meshOf('no funding', ['attacker', 'node'], { zeroFee: true });
  const [attacker, node] = [mesh.named('attacker'), mesh.named('node')];
  attacker.node.funding.broadcastFunding = () => {};
  await mesh.outcome(mesh.openChannel(attacker, node, 1_000_000n, { pushMsat: 900_000_000n }));
  await quiet(mesh);
  const before = confirmedSat(node);
  await tell(mesh, attacker, node, { type: 'forceClose' });
  await quiet(mesh);
  attacker.crash();
  for (let blocks = 0; blocks < 6; blocks++) await mineAbove(mesh);
  expect([channelOf(node, attacker).isConfirmed, confirmedSat(node)]).toEqual([false, before]);
});
