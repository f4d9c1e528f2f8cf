/** Plays a cheat: a node broadcasts a revoked commitment while its peer is dead, and the tower punishes it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Transaction } from 'bitcoinjs-lib';
import { sumOf, toMsat, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { Output } from '../../../sdk/client/client.ts';
import type { Site } from '../../topology/site.ts';
import type { ChainProcess } from '../chain-process.ts';
import { mineUntilSwept } from '../chain/until-swept.ts';
import type { Cluster } from '../cluster.ts';
import type { DaemonProcess } from '../daemon-process.ts';
import { waitForChain } from '../funding.ts';
import type { NodeProcess } from '../node-process.ts';
import type { TowerProcess } from '../tower-process.ts';
import { patienceMs, waitUntil } from '../wait.ts';
import type { KeptCommitment } from './commitment.ts';
import { LEAST_SAT, payToRevoke, type Revocation } from './revoke.ts';
import type { CheatStep } from './steps.ts';

export interface Staging {
  /** The cheat waits this long between its steps, so that people can follow it. */
  readonly pauseMs: number;
  /** Ends the cheat, so that it starts no process while the cluster stops. */
  readonly signal: AbortSignal;
  /** Called when a step is done. */
  readonly onStep: (step: CheatStep) => void;
}

export interface CheatOutcome {
  readonly commitment: Transaction;
  /** The breach as the tower reports it. */
  readonly breach: Breach;
  /** The transactions that brought the channel's money to the victim's wallet. */
  readonly sweeps: Output<'transactions'>['transactions'];
}

type Breach = Output<'towerguests'>['breaches'][number];

/** Resolves when the victim runs again and has the money. The cheater stays down. Throws `RunnelError`. */
export async function playCheat(plan: CheatPlan, { pauseMs, signal, onStep }: Staging): Promise<CheatOutcome> {
  const { chain, tower, cheater, victim, channelId, amountMsat } = plan;
  const done = async (name: CheatStep['name'], text: string): Promise<void> => {
    onStep({ name, text });
    await sleep(pauseMs, undefined, { signal });
  };
  // This brings most of a node's code with it, which a cluster without a cheat does not need.
  const { keepCommitment, towerCanPunish } = await import('./folders.ts');

  const kept = keepCommitment(cheater.options.dataDir, channelId);
  await done('keep', `${cheater.name} keeps commitment ${kept.number} of the channel with ${victim.name}, signed`);

  await payToRevoke(plan, until);
  await until(`${tower.name} has the revocation`, async () =>
    towerCanPunish(tower.options.dataDir, victim.id, kept) ? undefined : 'not yet',
  );
  const paid = `${cheater.name} pays ${victim.name} ${formatSat(toSatFloor(amountMsat))}, which revokes that commitment`;
  await done('revoke', `${paid}; ${tower.name} has its secret`);

  await Promise.all([victim.kill(), cheater.stop()]);
  await done('kill', `${victim.name} is killed, and ${cheater.name} stops its node`);

  await chain.rpc.call('sendrawtransaction', [kept.transaction.toHex()]);
  await chain.mine(1);
  const { blockHeight, amountSat } = await breachWhen(plan, kept, ({ penaltyTxids }) => penaltyTxids.length > 0);
  const stolen = `it would pay ${cheater.name} ${formatSat(amountSat)}`;
  await done('cheat', `the revoked commitment confirms in block ${blockHeight}: ${stolen}`);

  const breach = await breachWhen(plan, kept, async ({ state, penaltyTxids }) => {
    if (state === 'punishing') await mineIfWaiting(plan, penaltyTxids);
    return state === 'punished';
  });
  await done(
    'punish',
    `${tower.name}'s penalty transaction confirms, and pays that amount to ${victim.name}, less its fee`,
  );

  await victim.restart();
  const sweeps = await collect(plan);
  const gained = (ofTower: boolean): Sat =>
    sumOf(sweeps.filter(({ byTower = false }) => byTower === ofTower).map(({ inSat }) => inSat));
  const money = `${formatSat(gained(true))} from the penalty in its wallet, and sweeps ${formatSat(gained(false))} more`;
  onStep({ name: 'return', text: `${victim.name} is back, finds ${money}; ${cheater.name} stays down` });
  return { commitment: kept.transaction, breach, sweeps };
}

const until: Site['until'] = (what, missing) => waitUntil(what, patienceMs([]), missing);

/** Waits until the tower reports the commitment as a breach of which `holds` is true. */
async function breachWhen(
  { tower }: CheatPlan,
  { transaction }: KeptCommitment,
  holds: (breach: Breach) => boolean | Promise<boolean>,
): Promise<Breach> {
  const found: Breach[] = [];
  await waitUntil(`${tower.name} punishes`, patienceMs([]), async () => {
    const breach = (await tower.client.towerguests()).breaches.find(({ txid }) => txid === transaction.getId());
    if (breach === undefined) return 'it reports no breach';
    if (!(await holds(breach))) return `the breach is ${breach.state}`;
    found.push(breach);
    return undefined;
  });
  return found[0] as Breach;
}

/** Mines a block if all of these transactions wait for one. */
async function mineIfWaiting({ chain }: CheatPlan, txids: readonly string[]): Promise<void> {
  const mempool = await chain.mempool();
  if (txids.every((txid) => mempool.includes(txid))) await chain.mine(1);
}

/** Mines until the victim has taken what the tower left to it: its own balance, and HTLCs. */
async function collect({ chain, victim, channelId }: CheatPlan): Promise<CheatOutcome['sweeps']> {
  const mine = async (blocks: number): Promise<void> => {
    await chain.mine(blocks);
    await waitForChain({ chain, nodes: [victim] });
  };
  await waitForChain({ chain, nodes: [victim] });
  await mineUntilSwept({ rpc: chain.rpc, mine, until }, [{ name: victim.name, client: victim.client, channelId }]);
  const { transactions } = await victim.client.transactions({ channel: channelId });
  return transactions.filter(({ kind }) => kind === 'sweep');
}

// Finds the parties of a cheat, and refuses one that could not be played to its end.

export interface CheatPlan extends Revocation {
  readonly chain: ChainProcess;
  readonly tower: TowerProcess;
  readonly cheater: NodeProcess;
  readonly victim: NodeProcess;
}

/** `channel` names a channel of the cheater, as its API takes it. Throws `ApiError`. */
export async function planCheat({ chain, nodes, tower }: Cluster, name: string, channel: string): Promise<CheatPlan> {
  if (tower === undefined)
    throw new ApiError('refused', 'no_tower', 'this cluster has no tower to punish a cheat', {
      hint: 'start the cluster with --tower',
    });
  const cheater = nodes.find((node) => node.name === name);
  if (cheater === undefined) throw new ApiError('notFound', 'unknown_node', `this cluster has no node named ${name}`);
  assertUp(cheater);
  assertOfRunnel(cheater);
  const { channelId, nodeId, state, connection, spendableMsat } = await cheater.client.channel({ channel });
  const victim = nodes.find(({ id }) => id === nodeId);
  if (victim === undefined) throw refusal('the peer of this channel is not a node of the cluster');
  assertUp(victim);
  assertOfRunnel(victim);
  assertUp(tower);
  if (state !== 'normal' || connection !== 'online')
    throw refusal(`this channel cannot carry a payment: it is ${state === 'normal' ? connection : state}`);
  const spendableSat = toSatFloor(spendableMsat);
  if (spendableSat < LEAST_SAT)
    throw refusal(
      `${name} can send ${formatSat(spendableSat)} over this channel, and a cheat needs ${formatSat(LEAST_SAT)}`,
    );
  return { chain, tower, cheater, victim, channelId, amountMsat: toMsat(spendableSat / 2n) };
}

const refusal = (message: string): ApiError =>
  new ApiError('refused', 'cannot_cheat', message, { hint: 'choose another channel or cheater' });

function assertOfRunnel({ name, implementation }: NodeProcess): void {
  if (implementation !== undefined) throw refusal(`a cheat needs two Runnel nodes, and ${name} is not one`);
}

function assertUp({ name, state }: DaemonProcess): void {
  if (state !== 'up')
    throw new ApiError('refused', 'cannot_cheat', `${name} does not run`, { hint: `start ${name} first` });
}
