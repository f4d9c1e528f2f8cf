import type { NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { NetworkError } from '../../../lightning/network/errors.ts';
import type { NetworkHandlers } from '../../../lightning/network/network.ts';
import { MemoryPipe } from './memory-pipe.ts';
import type { Course } from './memory-timing.ts';

/** The hub's functions that a link needs. */
export interface LinkTiming {
  readonly clock: Clock;
  /** Returns the timing of a new connection in one direction. */
  course(from: NodeId, to: NodeId): Course;
  /** Returns how many of `count` messages in flight survive when the link breaks. */
  part(count: number): number;
}

/** The node at one end of a link. */
export interface LinkOwner {
  readonly nodeId: NodeId;
  readonly alive: boolean;
  readonly handlers: NetworkHandlers | undefined;
  /** The node's ends of its links, by peer. */
  readonly ends: Map<NodeId, MemoryLinkEnd>;
  /** Must be called when the node's dial to `nodeId` has ended. `error` is undefined if it succeeded. */
  dialled(nodeId: NodeId, error?: NetworkError): void;
  receiveGossip(message: Uint8Array, from: NodeId): void;
}

/** The link of a pair: one end at each node, and one pipe in each direction. */
export class MemoryLink {
  readonly dialler: MemoryLinkEnd;
  readonly accepter: MemoryLinkEnd;
  readonly #timing: LinkTiming;

  constructor(timing: LinkTiming, dialler: LinkOwner, accepter: LinkOwner) {
    this.#timing = timing;
    const there = new MemoryPipe(timing.clock, timing.course(dialler.nodeId, accepter.nodeId));
    const back = new MemoryPipe(timing.clock, timing.course(accepter.nodeId, dialler.nodeId));
    this.dialler = new MemoryLinkEnd(this, dialler, accepter, false, there, back);
    this.accepter = new MemoryLinkEnd(this, accepter, dialler, true, back, there);
  }

  break(reason: string): void {
    for (const end of [this.dialler, this.accepter]) {
      if (end.incoming.course.isMuted) end.incoming.reset(() => end.down(reason));
      else end.incoming.close(this.#timing.part(end.incoming.length), () => end.down(reason));
    }
  }
}

export class MemoryLinkEnd {
  readonly link: MemoryLink;
  readonly owner: LinkOwner;
  readonly peer: LinkOwner;
  readonly inbound: boolean;
  readonly outgoing: MemoryPipe;
  readonly incoming: MemoryPipe;
  /**
   * `pending`: this side has dialled, and awaits the response. `leaving`: this side has disconnected, and its
   * handler is about to be told.
   */
  state: 'pending' | 'up' | 'leaving' | 'down' = 'pending';

  constructor(
    link: MemoryLink,
    owner: LinkOwner,
    peer: LinkOwner,
    inbound: boolean,
    outgoing: MemoryPipe,
    incoming: MemoryPipe,
  ) {
    this.link = link;
    this.owner = owner;
    this.peer = peer;
    this.inbound = inbound;
    this.outgoing = outgoing;
    this.incoming = incoming;
  }

  up(): void {
    this.state = 'up';
    const address = memoryAddress(this.peer.nodeId);
    this.owner.handlers?.onPeerConnected(this.peer.nodeId, { inbound: this.inbound, address });
    this.owner.dialled(this.peer.nodeId);
  }

  /** Ends this side. It delivers nothing more. */
  down(reason: string): void {
    const was = this.state;
    if (was === 'down') return;
    this.state = 'down';
    this.incoming.destroy();
    if (this.owner.ends.get(this.peer.nodeId) === this) this.owner.ends.delete(this.peer.nodeId);
    if (was !== 'pending') this.owner.handlers?.onPeerDisconnected(this.peer.nodeId, reason);
    else this.owner.dialled(this.peer.nodeId, unreachable(this.peer.nodeId, reason));
  }

  /** Ends this side without telling its owner. The first `keep` messages that it has sent still arrive. */
  leave(keep: number, reason: string, state: 'up' | 'leaving' | 'down' = 'down'): void {
    this.state = state;
    this.incoming.destroy();
    const otherEnd = this.inbound ? this.link.dialler : this.link.accepter;
    this.outgoing.close(keep, () => otherEnd.down(reason));
  }

  get usable(): boolean {
    return this.state === 'up' && this.owner.alive && this.peer.alive;
  }
}

/** Returns the multiaddr of a node in memory. */
export function memoryAddress(nodeId: NodeId): string {
  return `/memory/${nodeId}`;
}

function unreachable(nodeId: NodeId, reason: string): NetworkError {
  return new NetworkError('peer_unreachable', `could not connect to ${nodeId}: ${reason}`, { nodeId });
}
