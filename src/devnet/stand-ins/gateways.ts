/** The network's ends of the links to the gateways that run. */
import type { LocalChannel } from '../../lightning/routing/route-request.ts';
import type { AnnouncedChannel, FromGateway, ToGateway } from './messages.ts';

interface Connection {
  readonly send: (message: ToGateway) => void;
  isReady: boolean;
  own: readonly LocalChannel[];
  announced: readonly AnnouncedChannel[];
  /** Each resolves with the next view. */
  readonly looks: (() => void)[];
}

/** The network's end of a link to one process of a gateway. */
export interface GatewayEnd {
  receive(message: FromGateway): void;
  close(): void;
}

export class Gateways {
  readonly #connections = new Map<number, Connection>();
  readonly #onMessage: (node: number, message: Exclude<FromGateway, { type: 'view' }>) => void;
  #announced: readonly AnnouncedChannel[] | undefined;

  constructor(onMessage: (node: number, message: Exclude<FromGateway, { type: 'view' }>) => void) {
    this.#onMessage = onMessage;
  }

  connect(node: number, send: (message: ToGateway) => void): GatewayEnd {
    const connection: Connection = { send, isReady: false, own: [], announced: [], looks: [] };
    const isCurrent = (): boolean => this.#connections.get(node) === connection;
    this.#connections.set(node, connection);
    return {
      receive: (message) => {
        if (!isCurrent()) return;
        if (message.type === 'ready') connection.isReady = true;
        if (message.type !== 'view') return this.#onMessage(node, message);
        connection.own = message.own;
        connection.announced = message.announced ?? connection.announced;
        if (message.announced !== undefined) this.#announced = undefined;
        connection.looks.shift()?.();
      },
      close: () => {
        if (isCurrent()) this.#connections.delete(node);
        this.#announced = undefined;
        for (const resolve of connection.looks.splice(0)) resolve();
      },
    };
  }

  isReady(node: number): boolean {
    return this.#connections.get(node)?.isReady === true;
  }

  /** Returns false if the gateway is not ready. */
  tell(node: number, message: ToGateway): boolean {
    if (this.isReady(node)) this.#connections.get(node)?.send(message);
    return this.isReady(node);
  }

  /** Asks each gateway for its real channels. Resolves with the announced ones: the same list, until gossip changes. */
  async look(): Promise<readonly AnnouncedChannel[]> {
    const ready = [...this.#connections].filter(([, { isReady }]) => isReady).toSorted(([a], [b]) => a - b);
    await Promise.all(
      ready.map(
        ([, { looks, send }]) =>
          new Promise<void>((resolve) => {
            looks.push(resolve);
            send({ type: 'look' });
          }),
      ),
    );
    return (this.#announced ??= ready.flatMap(([, { announced }]) => announced));
  }

  /** Returns a gateway's real channels, as they were at the last look. */
  channelsOf(node: number): readonly LocalChannel[] {
    return this.#connections.get(node)?.own ?? [];
  }
}
