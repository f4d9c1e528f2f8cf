import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { walletFaults, type Facts } from './books.ts';
import { ChannelEnding, delayOf, htlcMsatOf } from './channel.ts';
import { mine, mineUntil, openBetween, quiet, settled, usable } from './endings.ts';
import { Htlc } from './htlc.ts';
import { momentFaults } from './moments.ts';
import { hasReorgs, isPaid, nameOf, other, type EndingCase, type Who } from './table.ts';

const CAPACITY_SAT = 1_000_000n;
const PUSHED_MSAT = 400_000_000n;

/**
 * Plays one case of the table with two nodes, from the opening to the last confirmation; answers what was not as it
 * should be, with what `inspect` finds at the end.
 */
export async function playPair(
  end: EndingCase,
  inspect?: (mesh: Mesh, facts: Facts) => Promise<string[]>,
): Promise<string[]> {
  const mesh = await meshFor(end);
  return telling(mesh, async () => {
    const { channel, htlc } = await playEnding(mesh, end);
    return [...(await faultsOf(mesh, channel, htlc)), ...((await inspect?.(mesh, channel.facts)) ?? [])];
  });
}

/** Takes the channel of a case from its opening to its last confirmation. */
export async function playEnding(mesh: Mesh, end: EndingCase): Promise<{ channel: ChannelEnding; htlc: Htlc }> {
  const { channel, htlc } = await openFor(mesh, end);
  await channel.prepare();
  await channel.toTheChain();
  await mine(mesh);
  channel.expectSeen();
  mesh.heal(channel.nodes.opener, channel.nodes.accepter);
  if (end.fate === 'fulfilled after') await htlc.learn();
  if (end.reorg) await channel.orphan();
  if (end.fate === 'taken by the cheater') await channel.cheatAgain();
  await mineUntil(mesh, 'the channel is closed', () => channel.isOver, end.reorg ? channel.unburier() : undefined);
  return { channel, htlc };
}

export function meshFor(end: EndingCase): Promise<Mesh> {
  return Mesh.create({
    seed: nameOf(end),
    nodes: ['opener', 'accepter'],
    policyOf: (name) => ({ toSelfDelay: delayOf(end, name as Who) }),
  });
}

/** Opens the channel of a case, and lets its HTLC stand. */
export async function openFor(mesh: Mesh, end: EndingCase): Promise<{ channel: ChannelEnding; htlc: Htlc }> {
  const nodes = { opener: mesh.named('opener'), accepter: mesh.named('accepter') };
  await openBetween(mesh, nodes.opener, nodes.accepter, CAPACITY_SAT, PUSHED_MSAT);
  const payer = end.offeredBy ?? 'opener';
  const htlcMsat = htlcMsatOf(end);
  const htlc = new Htlc(mesh, nodes[payer], nodes[other(payer)], htlcMsat);
  if (end.fate !== 'none' && end.fate !== 'being added') {
    await htlc.stand();
    await settled(mesh, nodes.opener, nodes.accepter);
  }
  const channel = new ChannelEnding({
    mesh,
    end,
    nodes,
    capacitySat: CAPACITY_SAT,
    pushedMsat: PUSHED_MSAT,
    htlcMsat,
    htlc,
  });
  return { channel, htlc };
}

/** Plays a mesh's life and ends the mesh. A failure comes with what happened before it. */
export async function telling(mesh: Mesh, play: () => Promise<string[]>): Promise<string[]> {
  try {
    return await play();
  } catch (error) {
    const story = mesh
      .story()
      .split('\n')
      .filter((line) => !/ping|pong|blocks are mined/.test(line));
    throw new Error(`${error instanceof Error ? error.stack : String(error)}\n${story.slice(-80).join('\n')}`, {
      cause: error,
    });
  } finally {
    mesh.end();
  }
}

async function faultsOf(mesh: Mesh, channel: ChannelEnding, htlc: Htlc): Promise<string[]> {
  const { end } = channel;
  const cheater = end.closing === 'revoked' ? end.by : undefined;
  // A dust HTLC that was taken has no output to claim: its receiver loses it, and is told.
  const losesDust = end.fate === 'dust fulfilled' && end.closing !== 'mutual';
  const quietOnes = mesh.nodes.filter(({ name }) => name !== cheater);
  const faults = quietOnes.flatMap((node) => leftoversOf(node, losesDust && node.name === htlc.payee.name));
  if (htlc.payer.name !== cheater && end.fate !== 'none') {
    const expected = isPaid(end) ? 'succeeded' : 'failed';
    if (htlc.payment?.status !== expected)
      faults.push(`the payment ${htlc.payment?.status}, expected that it ${expected}`);
  }
  await revive(mesh);
  return [
    ...channel.faults(),
    ...walletFaults(mesh, [channel.facts]),
    ...(await momentFaults(mesh, channel.facts)),
    ...faults,
    // With reorgs the same happens, and more.
    ...(hasReorgs(end) && !end.reorg ? [] : journalFaults(mesh)),
    ...mesh.problems.filter((problem) => !(losesDust && /money_lost/.test(problem)) && !isTold(end, problem)),
  ];
}

/**
 * An ending without an agreement is told to the peer, one by a cheater to the node's owner; and while a reorg has the
 * funding out of the chain, that too.
 */
export const isTold = ({ closing, reorg }: EndingCase, problem: string): boolean =>
  (closing !== 'mutual' && /sends error/.test(problem)) ||
  (closing === 'revoked' && /peer_cheated|this node had revoked/.test(problem)) ||
  (reorg && /funding_lost/.test(problem));

/** A cheater's process is needed for nothing but its wallet. */
export async function revive(mesh: Mesh): Promise<void> {
  for (const node of mesh.nodes) node.start();
  await mesh.everybodySees();
  await quiet(mesh);
}

/** Lists the actors that a node still has, and its alarms unless they are as expected. */
export function leftoversOf({ name, node }: MeshNode, hasLostMoney: boolean): string[] {
  const { payments, invoices, circuits } = node.payments.liveActors;
  const alive =
    payments + invoices + circuits === 0
      ? []
      : [`${name} has ${payments} payments, ${invoices} invoices and ${circuits} circuits`];
  const alarms = node.alarms
    .list()
    .map(({ code }) => code)
    .join(' ');
  const expected = hasLostMoney ? 'money_lost' : '';
  return alarms === expected ? alive : [...alive, `${name} has the alarms '${alarms}', expected '${expected}'`];
}

/** Opens the channels from the payer to the forwarder and on to the payee, and returns the three nodes. */
export async function openLine(mesh: Mesh): Promise<[MeshNode, MeshNode, MeshNode]> {
  const [payer, forwarder, payee] = [mesh.named('payer'), mesh.named('forwarder'), mesh.named('payee')];
  await openBetween(mesh, payer, forwarder, CAPACITY_SAT, PUSHED_MSAT);
  await openBetween(mesh, forwarder, payee, CAPACITY_SAT, PUSHED_MSAT);
  await usable(mesh);
  return [payer, forwarder, payee];
}
