/** Tells what the parties of a life could pay, by their own books. */
import { freeSlots, slotKindOf, spendableMsat } from '../../../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../../../machines/channel/context.ts';
import { maxOf, type Msat, type NodeId } from '../../../../../protocols/units.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { VICTIM } from '../layouts.ts';
import type { Party } from '../moves.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';

export const sendableOver = ({ data, htlcs }: LiveChannel): Msat => spendableMsat(negotiated(data), htlcs, 'local');

/** A neighbour takes no notice of an `error`, so only the whole node knows whether their channel is still open. */
export const isOpenWith = (owner: Owner, peer: NodeId): boolean =>
  owner.self.isUp && owner.node.channels.ofPeer(peer).some(({ lifecycle }) => lifecycle === 'normal');

/** Returns the largest HTLC that an honest party can offer to a whole node now, over a channel between the two. */
export function directMsat({ neighbours, owners }: World, payer: Party, payee: Owner): Msat {
  const neighbour = neighbours.find(({ name, answers, isUsable }) => name === payer && answers && isUsable);
  if (neighbour !== undefined) return isOpenWith(payee, neighbour.nodeId) ? neighbour.spendableMsat : 0n;
  const owner = owners.find(({ name, member, self }) => name === payer && member.isHonest && self.isUp);
  const usable = owner?.node.channels.ofPeer(payee.nodeId).filter(({ isUsable }) => isUsable) ?? [];
  return usable.map(sendableOver).reduce(maxOf, 0n);
}

/** Tells whether all of a party's channels with a whole node lack a slot for an HTLC of this amount. */
export function lacksSlot({ neighbours, owners }: World, payer: Party, payee: Owner, amountMsat: Msat): boolean {
  const isFull = ({ data, htlcs }: Pick<LiveChannel, 'data' | 'htlcs'>): boolean =>
    freeSlots(negotiated(data), htlcs, 'local', slotKindOf(data.remote, amountMsat)) === 0;
  const neighbour = neighbours.find(({ name }) => name === payer);
  if (neighbour !== undefined) return isFull(neighbour.context);
  const owner = owners.find(({ name, self }) => name === payer && self.isUp);
  const usable = owner?.node.channels.ofPeer(payee.nodeId).filter(({ isUsable }) => isUsable) ?? [];
  return usable.length > 0 && usable.every(isFull);
}

/** Returns about what an honest party can pay to a whole node, directly or through the victim, who takes a fee. */
export const meansMsat = (world: World, payer: Party, payee: Owner): Msat =>
  directMsat(world, payer, payee) || (directMsat(world, payer, world.owner(VICTIM)) * 99n) / 100n;
