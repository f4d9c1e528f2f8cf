/** The network's ends of the links to the gateways that run. */
import type { FromGateway, GatewayView, ToGateway } from './messages.ts';

interface Connection {
  readonly send: (message: ToGateway) => void;
  isReady: boolean;
  /** Each resolves with the next view. */
  readonly looks: ((view?: GatewayView) => void)[];
}

export class Gateways {
  readonly #connections = new Map<number, Connection>();
  readonly #onMessage: (node: number, message: FromGateway) => void;

  constructor(onMessage: (node: number, message: FromGateway) => void) {
    this.#onMessage = onMessage;
  }

  /** Returns the network's end of the link to one process of a gateway. */
  connect(node: number, send: Connection['send']): { receive(message: FromGateway): void; close(): void } {
    const connection: Connection = { send, isReady: false, looks: [] };
    const isCurrent = (): boolean => this.#connections.get(node) === connection;
    this.#connections.set(node, connection);
    return {
      receive: (message) => {
        if (message.type === 'ready') connection.isReady = true;
        if (message.type === 'view') connection.looks.shift()?.(message);
        if (isCurrent()) this.#onMessage(node, message);
      },
      close: () => {
        if (isCurrent()) this.#connections.delete(node);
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

  /** Asks each gateway for the real channels. */
  async look(): Promise<ReadonlyMap<number, GatewayView | undefined>> {
    const ask = ({ looks, send }: Connection): Promise<GatewayView | undefined> =>
      new Promise((resolve) => {
        looks.push(resolve);
        send({ type: 'look' });
      });
    const ready = [...this.#connections].filter(([, { isReady }]) => isReady).toSorted(([a], [b]) => a - b);
    return new Map(await Promise.all(ready.map(async ([node, end]) => [node, await ask(end)] as const)));
  }
}
