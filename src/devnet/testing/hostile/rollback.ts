/** Starts the victim from an older database, and judges by backup.md which revoked commitments it may then broadcast. */
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, toSatFloor } from '../../../../protocols/units.ts';
import { imageOf, type DatabaseImage } from '../../../adapters/sqlite/database-image.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { typeOf } from '../simulated/node.ts';
import type { Neighbour } from './neighbour.ts';
import { mayRiskOldState } from './verdict/bounds.ts';
import type { Loss } from './verdict/evidence.ts';
import type { World } from './world.ts';

export class Rollback {
  hasHappened = false;
  readonly #world: World;
  /** The data folder was like this when each of the victim's signatures and revocations arrived. */
  readonly #copies: { readonly image: DatabaseImage; readonly backup: string | undefined }[] = [];
  /** Since the first rollback the owner has force closed on these peers, or they have had the chance to lie. */
  readonly #provoked = new Set<string>();
  /** The victim had broadcast these before the last rollback, and so cannot know that it must not revoke them. */
  #earlier: ReadonlySet<string> = new Set();

  constructor(world: World, keepsCopies: boolean) {
    this.#world = world;
    const { self, nodeId } = world.victim;
    if (!keepsCopies) return;
    world.mesh.hub.overhear((from, to, bytes) => {
      const type = typeOf(bytes);
      const peer = world.neighbours.find((each) => each.nodeId === from || each.nodeId === to);
      if (from === nodeId && peer !== undefined && /^(commitment_signed|revoke_and_ack)$/.test(type))
        this.#copies.push({ image: imageOf(self.database), backup: self.backup });
      if (from !== nodeId && peer?.isHonest === false && /^(channel_reestablish|error)$/.test(type)) this.provoke(peer);
    });
  }

  provoke({ name }: Neighbour): void {
    if (this.hasHappened) this.#provoked.add(name);
  }

  async start(states: number): Promise<void> {
    const { victim, mesh, note } = this.#world;
    const copy = this.#copies.at(-Math.min(states + 1, this.#copies.length));
    if (copy === undefined) return;
    victim.self.crash();
    Object.assign(victim.self, { database: mesh.world.databases.take(copy.image), backup: copy.backup });
    this.hasHappened = true;
    this.#earlier = new Set(victim.self.broadcasts);
    await victim.start();
    note('rollback');
  }

  /** Tells whether the victim has this channel in a state that it has revoked since, and nobody has provoked it. */
  isRevoked({ nodeId, data }: LiveChannel): boolean {
    const peer = this.#world.neighbours.find((each) => each.nodeId === nodeId && !this.#provoked.has(each.name));
    return data.localCommitmentNumber < (peer?.context.data.remoteRevocations ?? 0);
  }

  /** A revoked commitment counts as the loss of its channel as soon as it is broadcast, since the peer can punish it. */
  get losses(): Loss[] {
    const { neighbours, victim, payments } = this.#world;
    return neighbours.flatMap(({ name, commitments, context: { data } }) => {
      const revoked = commitments.filter(({ isVictims, number }) => isVictims && number < data.remoteRevocations);
      return revoked.flatMap(({ built, request, number }): Loss[] => {
        const txid = displayTxid(built.txid);
        if (!victim.self.broadcasts.has(txid)) return [];
        // A forward is at stake as soon as the peer's commitment has it.
        const own = new Set(request.spec.htlcs.map((htlc) => payments.of(htlc)));
        const staked = payments.all.filter((each) => own.has(each) || each.outgoing?.peer.name === name);
        const htlcsSat = toSatFloor(sumOf(staked.map((each) => (each.incoming ?? each.outgoing)?.amountMsat ?? 0n)));
        const isUnknowing = this.#provoked.has(name) || this.#earlier.has(txid);
        const isAllowed = isUnknowing || (this.hasHappened && mayRiskOldState(htlcsSat, data.fundingSatoshis));
        const what = `by its revoked commitment ${number} with ${name}, whose HTLCs are ${htlcsSat} of ${data.fundingSatoshis} sat`;
        return [{ what, amountSat: toSatFloor(data.toRemoteMsat), row: isAllowed ? 'old database' : undefined }];
      });
    });
  }
}
