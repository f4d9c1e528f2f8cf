import type { NodeId } from '../../../protocols/units.ts';
import type { NetworkHandlers } from '../../lightning/network/network.ts';
import type { Mesh } from '../testing/simulated/mesh.ts';
import { typeOf } from '../testing/simulated/node.ts';
import type { PlaygroundMesh, WireMessage } from './contract.ts';

interface Held {
  readonly message: WireMessage;
  readonly deliver: () => unknown;
}

/** Holds the messages between peers just before they arrive, so that a visitor can deliver them one by one. */
export class MessageGate {
  readonly #simulation: Mesh;
  readonly #onChange: () => void;
  #isPaused = false;
  #held: Held[] = [];
  #last: WireMessage | undefined;

  /** Puts itself before each node that starts from now on. */
  constructor(simulation: Mesh, onChange: () => void) {
    this.#simulation = simulation;
    this.#onChange = onChange;
    const { hub } = simulation;
    const networkOf = hub.network.bind(hub);
    hub.network = (nodeId) => {
      const network = networkOf(nodeId);
      const start = network.start.bind(network);
      network.start = (handlers) => start(this.#before(nodeId, handlers));
      return network;
    };
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get shown(): PlaygroundMesh['messages'] {
    return { isPaused: this.#isPaused, waiting: this.#held.map(({ message }) => message), last: this.#last };
  }

  pause(): void {
    this.#isPaused = true;
    this.#onChange();
  }

  /** Delivers the message that has waited longest, if there is one. */
  step(): void {
    const next = this.#held.shift();
    this.#last = next?.message ?? this.#last;
    next?.deliver();
    this.#onChange();
  }

  resume(): void {
    while (this.#held.length > 0) this.step();
    this.#isPaused = false;
    this.#last = undefined;
    this.#onChange();
  }

  #before(nodeId: NodeId, handlers: NetworkHandlers): NetworkHandlers {
    const { nameOf } = this.#simulation.world;
    const to = nameOf(nodeId);
    this.#simulation.named(to).endListeners.add(() => this.#lose((message) => message.to === to));
    return {
      ...handlers,
      onMessage: (peerId, bytes) => {
        const deliver = () => handlers.onMessage(peerId, bytes);
        if (!this.#isPaused) return deliver();
        this.#held.push({ message: { from: nameOf(peerId), to, type: typeOf(bytes) }, deliver });
        return this.#onChange();
      },
      onPeerDisconnected: (peerId, reason) => {
        this.#lose((message) => message.to === to && message.from === nameOf(peerId));
        handlers.onPeerDisconnected(peerId, reason);
      },
    };
  }

  /** A message ends with its connection, and must not arrive on the next one. */
  #lose(isLost: (message: WireMessage) => boolean): void {
    this.#held = this.#held.filter(({ message }) => !isLost(message));
    this.#onChange();
  }
}
