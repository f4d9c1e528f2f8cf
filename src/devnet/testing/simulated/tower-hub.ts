import { equals } from 'uint8arrays';
import { toHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import type { StaticKey } from '../../../../protocols/noise/handshake.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type {
  ConnectionHandlers,
  ConnectionTaker,
  ListenOptions,
  TowerConnection,
  TowerTransport,
} from '../../../lightning/network/tower-transport.ts';
import type { MeshProcess } from './process.ts';

/** A message takes this long, so that all arrive in the order in which they were sent. */
const DELAY_MS = 10;

interface Server {
  readonly process: MeshProcess;
  readonly options: ListenOptions<StaticKey>;
  readonly ends: Set<End>;
}

/** One end of a connection in memory. */
class End implements TowerConnection {
  other!: End;
  handlers!: ConnectionHandlers;
  readonly process: MeshProcess;
  readonly #hub: TowerHub;
  readonly #address: string;
  #delivered: Promise<void> = Promise.resolve();
  #isOpen = true;

  constructor(hub: TowerHub, process: MeshProcess, address: string) {
    this.#hub = hub;
    this.process = process;
    this.#address = address;
    hub.ends.add(this);
  }

  send(messages: readonly Uint8Array[]): void {
    if (!this.#isOpen || messages.length === 0 || !this.process.passes()) return;
    this.#hub.sent.push(...messages);
    for (const message of messages) {
      this.#tell((handlers) => {
        const altered = this.#hub.alter(message);
        return altered && handlers.onMessage(altered);
      });
    }
  }

  close(): Promise<void> {
    if (!this.#isOpen) return Promise.resolve();
    this.#shut();
    this.#tell((handlers) => {
      this.other.#shut();
      handlers.onEnd('it disconnected');
    });
    return Promise.resolve();
  }

  #shut(): void {
    this.#isOpen = false;
    this.#hub.ends.delete(this);
  }

  #tell(deliver: (handlers: ConnectionHandlers) => void | Promise<void>): void {
    const { other } = this;
    if (this.#hub.silent.has(this.#address)) return;
    this.#hub.clock.setTimer(DELAY_MS, () => {
      other.#delivered = other.#delivered.then(async () => {
        if (!other.#isOpen || !other.process.isAlive) return;
        try {
          await deliver(other.handlers);
        } catch (error) {
          void other.close();
          other.process.run(() => other.handlers.onEnd(messageOf(error)));
        }
      });
    });
  }
}

/** Connects the towers and nodes of a simulation, without sockets or encryption. */
export class TowerHub {
  readonly clock: Clock;
  readonly ends = new Set<End>();
  /** Whatever is sent to or from the towers at these `host:port` vanishes, and nobody is told. */
  readonly silent = new Set<string>();
  /** Every message that has left a process. */
  readonly sent: Uint8Array[] = [];
  /** Changes each message on its way. With undefined it is lost. */
  alter = (message: Uint8Array): Uint8Array | undefined => message;
  readonly #servers = new Map<string, Server>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  transport(process: MeshProcess): TowerTransport {
    return {
      dial: async (address, key, _signal, take) => {
        const where = toHostPort(address);
        await new Promise<void>((resolve) => {
          if (!this.silent.has(where)) this.clock.setTimer(DELAY_MS, () => process.run(resolve));
        });
        this.#connect(process, where, address.publicKey, key, take);
      },
      listen: (address, options) => Promise.resolve(this.#listen(process, address, options as never)),
    };
  }

  /** The system closes the connections of a process that has ended. */
  crash(process: MeshProcess): void {
    for (const end of this.ends) if (end.process === process) void end.close();
  }

  #listen(process: MeshProcess, address: NodeAddress, options: Server['options']) {
    const server = { process, options, ends: new Set<End>() };
    this.#servers.set(toHostPort(address), server);
    const close = async (): Promise<void> => {
      this.#servers.delete(toHostPort(address));
      await Promise.all([...server.ends].map((end) => end.close()));
    };
    return { address, close };
  }

  #connect(process: MeshProcess, where: string, towerKey: Uint8Array, key: StaticKey, take: ConnectionTaker): void {
    const server = this.#servers.get(where);
    if (server?.process.isAlive !== true) throw new Error(`nothing answers at ${where}`);
    const dialled = server.options.keys().find(({ publicKey }) => equals(publicKey, towerKey));
    if (dialled === undefined) throw new Error(`the server at ${where} is not a tower with this key`);
    const near = new End(this, process, where);
    const far = new End(this, server.process, where);
    [near.other, far.other] = [far, near];
    server.ends.add(far);
    near.handlers = take(near);
    far.handlers = server.options.onConnection(far, dialled, key.publicKey);
  }
}
