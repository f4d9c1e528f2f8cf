/** A peer pads our commitment with tiny HTLCs, and keeps a small commitment of its own. Feerates are steady. */
import { vi } from 'vitest';
import { maxOf } from '../../../protocols/units.ts';
import { SweepBook } from '../../../src/bitcoin/sweep/sweep-book.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { expiryOf, Holder } from '../crashes/flows.ts';
import { walletSat } from '../endings/books.ts';
import { channelOf, isClosed, openBetween, settled } from '../endings/endings.ts';
import type { CommitmentCopy } from '../endings/revoked.ts';
import { copyOf } from '../endings/zero-fee.ts';
import { mineAbove, mineOnly, mineUntil } from '../mesh/adversity.ts';
import { addJunk, alarms, meshOf, restart, withCoins } from './attacks.ts';

export type Format = 'zero-fee' | 'anchors';
/** A peer that has one HTLC in flight can add so many more. */
export const FREE_SLOTS = { 'zero-fee': 113, anchors: 482 } as const;

/** Blocks take what pays 98 % of the estimate. */
export const askedPerKw = (satPerVb: number): number => satPerVb * 245;

/**
 * Mines until the funding output is spent. If the HTLC expires first, the peer hands its own commitment and its timeout to
 * a miner. Returns whether the node was in time.
 */
export async function raceToExpiry(
  { mesh, node, peer }: { mesh: Mesh; node: MeshNode; peer: MeshNode },
  { expiry, satPerVb, lean }: { expiry: number; satPerVb: number; lean: CommitmentCopy },
): Promise<boolean> {
  const asked = askedPerKw(satPerVb);
  const isSpent = () => channelOf(node, peer).data.fundingSpend !== undefined;
  await mesh.chain.setFees({ estimate: satPerVb * 250 });
  while (mesh.chain.height < expiry - 20) mesh.chain.mineAbove(asked);
  await mesh.everybodySees();
  while (mesh.chain.height < expiry && !isSpent()) await mineAbove(mesh, asked);
  if (isSpent()) {
    const isClaimed = () =>
      channelOf(node, peer).data.outputs.some(({ kind, spend }) => kind === 'htlc' && spend?.by === 'us');
    while (mesh.chain.height < expiry && !isClaimed()) await mineAbove(mesh, asked);
    return isClaimed();
  }
  const { commitment, htlcTransactions } = lean;
  await mineOnly(mesh, commitment.version === 3 ? [commitment, ...htlcTransactions] : [commitment]);
  if (commitment.version !== 3) await mineOnly(mesh, htlcTransactions);
  return false;
}

export interface Padding {
  readonly format: Format;
  readonly way: 'payment' | 'forward';
  readonly sat: bigint;
  readonly utxosSat: readonly bigint[];
  readonly satPerVb: number;
  readonly junk: number;
  /** The node sees this estimate until the attack. By default that is `satPerVb`. */
  readonly earlierSatPerVb?: number;
  /** The estimate for a day is this low. By default all estimates are the same. */
  readonly daySatPerVb?: number;
}

/** The payer reads the preimage, acknowledges nothing, pads, and goes offline. Returns undefined if it gets no preimage. */
export async function padAfterPreimage({ format, way, sat, utxosSat, satPerVb, junk, ...more }: Padding) {
  const { earlierSatPerVb, daySatPerVb } = more;
  const names = way === 'forward' ? ['payer', 'node', 'payee'] : ['payer', 'node'];
  const mesh = await meshOf('padded', names, { zeroFee: format === 'zero-fee', coinSat: 17_000_000n });
  const [payer, node] = [mesh.named('payer'), mesh.named('node')];
  await mesh.chain.setFees({ estimate: 253 });
  await mineAbove(mesh);
  await openBetween(mesh, payer, node, 16_000_000n, 0n);
  if (way === 'forward') await openBetween(mesh, node, mesh.named('payee'), 16_000_000n, 0n);
  await withCoins(mesh, node, utxosSat);
  // The payer keeps the feerate of a commitment with anchors as low as it can.
  payer.node.fees.update = async () => {};
  await mesh.chain.setFees({ estimate: (earlierSatPerVb ?? satPerVb) * 250 });
  await mineAbove(mesh);
  const holder = new Holder(node);
  const hash = await mesh.outcome(mesh.pay(payer, mesh.named(names.at(-1)!), sat * 1_000n));
  await mesh.until('the HTLC is committed', () => holder.holds(hash));
  await settled(mesh, payer, node);
  const [expiry, lean, beforeSat] = [expiryOf(node, payer), copyOf(payer, node), walletSat(node)];
  let hasPreimage = false;
  node.loses = (each, to) => {
    if (to !== payer.nodeId) return false;
    hasPreimage ||= each === 'update_fulfill_htlc';
    return each === 'update_fulfill_htlc' || each === 'commitment_signed';
  };
  await holder.answer(mesh, hash);
  await mesh.runFor(1_000);
  if (!hasPreimage) return undefined;
  const shown = node.node.risk.report();
  await addJunk(mesh, payer, node, junk);
  payer.crash();
  const padded = node.node.risk.report();
  const numHtlcs = channelOf(node, payer).htlcs.size;
  for (let blocks = 0; blocks < 2; blocks++) await mineAbove(mesh, askedPerKw(satPerVb));
  const earlyAlarms = alarms(node);
  if (daySatPerVb !== undefined)
    node.node.options.chain.feeratePerKw = async (blocks) => 250 * (blocks > 36 ? daySatPerVb : satPerVb);
  let offeredSat = 0n;
  const { make } = SweepBook.prototype;
  const spy = vi.spyOn(SweepBook.prototype, 'make').mockImplementation(function (this: SweepBook, ...args) {
    const sweep = make.apply(this, args);
    offeredSat = maxOf(offeredSat, sweep.feeSat);
    return sweep;
  });
  const isInTime = await raceToExpiry({ mesh, node, peer: payer }, { expiry, satPerVb, lean }).finally(() =>
    spy.mockRestore(),
  );
  await mineUntil(mesh, 'the channel is closed', () => isClosed(node, payer));
  await mineAbove(mesh);
  return { isInTime, lostSat: beforeSat + sat - walletSat(node), shown, padded, numHtlcs, earlyAlarms, offeredSat };
}

/**
 * Several peers have a channel with the node, whose delay is too long for any close to refill its wallet. These are
 * zero-fee channels, except for that of a peer named `anchors`.
 */
export async function besiege(names: readonly string[], utxosSat: readonly bigint[]) {
  const options = { zeroFee: true, policyOf: () => ({ toSelfDelay: 144 }), coinSat: 17_000_000n };
  const mesh = await meshOf('besieged', ['node', ...names], options);
  const node = mesh.named('node');
  if (names.includes('anchors')) {
    const peer = mesh.named('anchors');
    peer.opensZeroFee = false;
    await restart(mesh, peer, true);
    peer.node.fees.update = async () => {};
    await mesh.chain.setFees({ estimate: 253 });
    await mineAbove(mesh);
  }
  for (const name of names) await openBetween(mesh, mesh.named(name), node, 16_000_000n, 0n);
  await withCoins(mesh, node, utxosSat);
  const holder = new Holder(node);
  /** The peer pads its channel and goes offline, and the node then fulfils its HTLC. Returns the race for that HTLC. */
  async function attack(name: string, sat: bigint, junk: number) {
    const peer = mesh.named(name);
    const hash = await mesh.outcome(mesh.pay(peer, node, sat * 1_000n));
    await mesh.until('the HTLC is committed', () => holder.holds(hash));
    await settled(mesh, peer, node);
    const [expiry, lean] = [expiryOf(node, peer), copyOf(peer, node)];
    peer.loses = (each) => each === 'revoke_and_ack';
    await addJunk(mesh, peer, node, junk);
    peer.crash();
    await holder.answer(mesh, hash);
    return (satPerVb: number) => raceToExpiry({ mesh, node, peer }, { expiry, lean, satPerVb });
  }
  /** The node accepts an HTLC for a hold invoice. */
  async function holdSmall(name: string): Promise<void> {
    const hash = await mesh.outcome(mesh.pay(mesh.named(name), node, 8_000_000n, {}));
    await mesh.until('the HTLC is committed', () => holder.holds(hash));
    await holder.answer(mesh, hash);
  }
  return { mesh, node, attack, holdSmall };
}
