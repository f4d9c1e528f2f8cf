/** Plays the lives of channels in a simulated mesh, and returns each end's journal as the API tells it. */
import { channelIdOf } from '../../../machines/channel/context.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { momentsApi } from '../../../src/api/answers/channels/moments-api.ts';
import { auditLines } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { apiOfNode } from '../api/api-of.ts';
import { exportOf, IN, out, SplicedChannel } from '../audit/spliced-channel.ts';
import { channelOf, isClosed, loseFrom, mineUntil, quiet, tell, usable } from '../endings/endings.ts';
import { meshFor, playEnding } from '../endings/pair.ts';
import type { EndingCase } from '../endings/table.ts';
import { attemptsAt, dualPair, openDual } from '../opening/dual.ts';
import { Guarded } from '../towers/guarded.ts';

export type Moment = Output<'moment'>;

export interface End {
  /** The audit file as the node exports it. Unlike `auditFile`, it has the node's notes, such as the aliases. */
  readonly exported: string;
  readonly moments: readonly Moment[];
  readonly auditFile: () => string;
}

/** A life has both ends of a channel, the opener first. A cheater whose node is down is left out. */
export type Life = End[];

async function endOf(owner: MeshNode): Promise<End> {
  const { node } = owner;
  const store = node.channelStore;
  const [index = 0] = store.indexes('ended');
  const { data } = store.load(index)!;
  const entries = store.journal(index, 0, 10_000);
  const api = momentsApi(node);
  const moments: Moment[] = [];
  for (const { entry } of entries)
    moments.push(await api.moment({ channel: hexOf(channelIdOf(data)), sequence: entry.sequence }));
  const exported = `${(await exportOf(owner, hexOf(channelIdOf(data)))).join('\n')}\n`;
  return { moments, exported, auditFile: () => `${auditLines(entries, data, node.options.signer).join('\n')}\n` };
}

async function lifeIn(mesh: Mesh, play: () => Promise<unknown>): Promise<Life> {
  try {
    await play();
    return await Promise.all(mesh.nodes.filter(({ isUp }) => isUp).map(endOf));
  } finally {
    mesh.end();
  }
}

/** Plays a case of the table of endings. */
export async function ending(end: EndingCase): Promise<Life> {
  const mesh = await meshFor(end);
  return lifeIn(mesh, () => playEnding(mesh, end));
}

type Middle = (mesh: Mesh, alice: MeshNode, bob: MeshNode) => Promise<void>;

/** Alice opens a public channel and pays Bob once. `middle` then begins its end. */
async function between(options: Partial<MeshOptions>, middle: Middle): Promise<Life> {
  const policyOf = () => ({ toSelfDelay: 6 });
  const mesh = await Mesh.create({ seed: 'story', nodes: ['alice', 'bob'], policyOf, ...options });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  return lifeIn(mesh, async () => {
    const isZeroConf = options.trusts !== undefined;
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 300_000_000n, isZeroConf }));
    await quiet(mesh);
    await mesh.mine(6);
    await mesh.runFor(5_000);
    await mesh.outcome(mesh.pay(alice, bob, 25_000_000n));
    await mesh.runFor(1_000);
    await middle(mesh, alice, bob);
    await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
  });
}

const close: Middle = async (mesh, alice, bob) => {
  await mesh.outcome(mesh.close(alice, channelOf(alice, bob).index));
  await mesh.runFor(1_000);
};

export const ordinary = (): Promise<Life> => between({}, close);

const REFUSED_HTLC = {
  reference: 'refused',
  amountMsat: 4_000_000n,
  paymentHash: new Uint8Array(32),
  cltvExpiry: 500,
  onionRoutingPacket: new Uint8Array(1_366),
};

/** The channel is zero-conf, and meets most that can happen to an open one before its legacy close. */
export const eventful = (): Promise<Life> =>
  between({ legacyClose: true, trusts: { bob: ['alice'] } }, async (mesh, alice, bob) => {
    await mesh.outcome(mesh.probe(bob, alice, 7_000_000n, true));
    await mesh.runFor(1_000);
    await tell(mesh, alice, bob, { type: 'setFeerate', feeratePerKw: 1_500 });
    await mesh.runFor(1_000);
    await tell(mesh, alice, bob, { type: 'quiesce' });
    await tell(mesh, alice, bob, { type: 'addHtlc', ...REFUSED_HTLC });
    await mesh.runFor(120_000);
    loseFrom(bob, alice.nodeId, 'revoke_and_ack');
    await mesh.outcome(mesh.pay(alice, bob, 3_000_000n));
    await mesh.runFor(59_000);
    bob.loses = () => false;
    await mesh.runFor(60_000);
    alice.crash();
    alice.start();
    await mesh.runFor(60_000);
    const channelId = channelIdOf(channelOf(bob, alice).data);
    const signature = new Uint8Array(64).fill(1);
    bob.node.peers.send(alice.nodeId, [
      encodeMessage({ type: 'commitment_signed', channelId, signature, htlcSignatures: [] }),
    ]);
    await mesh.runFor(60_000);
    await close(mesh, alice, bob);
  });

/** Bob loses his database, and comes back from the backup. */
export const restored = (): Promise<Life> =>
  between({}, async (mesh, _alice, bob) => {
    const backup = bob.backup ?? '';
    bob.crash();
    bob.loseData();
    bob.recovery = { backup };
    bob.start();
    await mesh.runFor(60_000);
  });

/** Bob never answers for an HTLC, so Alice goes on chain when it has expired. */
export const stuck = (): Promise<Life> =>
  between({}, async (mesh, alice, bob) => {
    loseFrom(bob, alice.nodeId, 'revoke_and_ack');
    await mesh.outcome(mesh.pay(alice, bob, 30_000_000n));
    await quiet(mesh);
  });

/** No block takes the funding. Another transaction spends Alice's coins, and Bob gives up waiting. */
export async function unfunded(): Promise<Life> {
  const mesh = await Mesh.create({ seed: 'story', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  return lifeIn(mesh, async () => {
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await quiet(mesh);
    await tell(mesh, bob, alice, { type: 'fundingTimedOut' });
    await tell(mesh, alice, bob, { type: 'fundingDoubleSpent' });
    await quiet(mesh);
  });
}

/** Three splices are locked, and three attempts fail. Alice then closes by force while a block holds a fourth splice. */
export async function spliced(): Promise<Life> {
  const channel = await SplicedChannel.splicedThrice();
  const { mesh, alice, bob } = channel;
  return lifeIn(mesh, async () => {
    const contribution = { amountSat: -5_000_000n, inputs: [], outputs: [] };
    const request = { contribution, previousTransactions: [], feeratePerKw: 1_000, locktime: 0 };
    await tell(mesh, alice, bob, { type: 'splice', ...request });
    // This one pays no fee, so Bob aborts it.
    await tell(mesh, alice, bob, { type: 'splice', ...request, contribution: { ...contribution, amountSat: 0n } });
    await mesh.runFor(1_000);
    bob.loses = (type) => type === 'tx_complete';
    await channel.splice(alice, IN).catch(() => {});
    bob.loses = () => false;
    await usable(mesh);
    await channel.splice(bob, out(10_000n));
    await mesh.mine(1);
    await tell(mesh, alice, bob, { type: 'forceClose' });
    await mineUntil(mesh, 'both have closed it', () => isClosed(alice, bob) && isClosed(bob, alice));
  });
}

/** Both fund a channel. One replacement is declined and one is signed, and the first attempt confirms all the same. */
export async function dualFunded(): Promise<Life> {
  const pair = await dualPair('story', 400_000n);
  const { mesh, opener, accepter } = pair;
  return lifeIn(mesh, async () => {
    const { fundingTxid: txid } = await openDual(pair);
    for (const feeratePerKw of [50_000, 1_300]) {
      await mesh.outcome(Promise.allSettled([apiOfNode(opener.node).bumpfee({ txid, feeratePerKw })]));
      await quiet(mesh);
    }
    mesh.chain.mineOnly(attemptsAt(opener, accepter).slice(0, 1));
    await mesh.mine(2);
    await usable(mesh);
    await close(mesh, opener, accepter);
    await mineUntil(mesh, 'both have closed it', () => isClosed(opener, accepter) && isClosed(accepter, opener));
  });
}

/** Mallory cheats while Bob is down, and his tower punishes her. */
export async function guarded(): Promise<Life> {
  const scene = await Guarded.watched('story');
  const { mesh, mallory, bob } = scene;
  return lifeIn(mesh, async () => {
    const copy = await scene.keepAndPay();
    bob.crash();
    await scene.cheat(copy);
    await mineUntil(mesh, 'the tower has punished', () => scene.penaltyOf(copy) !== undefined);
    bob.start();
    await quiet(mesh);
    await mineUntil(mesh, 'bob has closed it', () => isClosed(bob, mallory));
  });
}
