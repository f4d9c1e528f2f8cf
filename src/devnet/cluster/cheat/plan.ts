/** Finds the parties of a cheat, and refuses one that could not be played to its end. */
import { toMsat, toSatFloor } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import type { ChainProcess } from '../chain-process.ts';
import type { Cluster } from '../cluster.ts';
import type { DaemonProcess } from '../daemon-process.ts';
import type { NodeProcess } from '../node-process.ts';
import type { TowerProcess } from '../tower-process.ts';
import { LEAST_SAT, type Revocation } from './revoke.ts';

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
  if (victim === undefined) throw refusal('the peer of this channel is no node of the cluster');
  assertUp(victim);
  assertOfRunnel(victim);
  assertUp(tower);
  if (state !== 'normal' || connection !== 'online')
    throw refusal(`this channel cannot carry a payment: it is ${state === 'normal' ? connection : state}`);
  const spendableSat = toSatFloor(spendableMsat);
  if (spendableSat < LEAST_SAT)
    throw refusal(`${name} can send ${spendableSat} sat over this channel, and a cheat needs ${LEAST_SAT}`);
  return { chain, tower, cheater, victim, channelId, amountMsat: toMsat(spendableSat / 2n) };
}

const refusal = (message: string): ApiError =>
  new ApiError('refused', 'cannot_cheat', message, { hint: 'choose another channel or cheater' });

function assertOfRunnel({ name, implementation }: NodeProcess): void {
  if (implementation !== undefined) throw refusal(`a cheat needs two nodes of Runnel, and ${name} is none`);
}

function assertUp({ name, state }: DaemonProcess): void {
  if (state !== 'up')
    throw new ApiError('refused', 'cannot_cheat', `${name} does not run`, { hint: `start ${name} first` });
}
