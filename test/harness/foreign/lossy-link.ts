/** Carries Runnel's connections to a foreign node, and can lose what one side says from some moment on. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Side } from './foreign-world.ts';

/** The other side's messages still arrive for so long after the first loss. Then the connection ends. */
const LINGER_MS = 1_500;
/** Until then they come in pieces that are shorter than any message of a channel, so that each is answered by itself. */
const PIECE_BYTES = 60;
const PIECE_MS = 100;

interface Loss {
  readonly from: Side;
  readonly isDue: () => Promise<boolean>;
  readonly ended: () => void;
  hasBegun: boolean;
}

export class LossyLink {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #loss: Loss | undefined;

  private constructor(foreignPort: number) {
    this.#server = createServer({ noDelay: true }, (ours) => {
      if (this.#loss?.hasBegun === true) return void ours.destroy();
      const theirs = connect({ host: '127.0.0.1', port: foreignPort, noDelay: true });
      this.#carry('runnel', ours, theirs);
      this.#carry('foreign', theirs, ours);
    });
  }

  /** `address` is the foreign node's, on 127.0.0.1. */
  static async start(address: string): Promise<LossyLink> {
    const link = new LossyLink(Number(address.split(':')[1]));
    await once(link.#server.listen(0, '127.0.0.1'), 'listening');
    return link;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Loses all bytes of a side once `isDue` holds. Resolves when the connection has ended; the next needs `repair`. */
  lose(from: Side, isDue: () => Promise<boolean>): Promise<void> {
    return new Promise((ended) => (this.#loss = { from, isDue, ended, hasBegun: false }));
  }

  repair(): void {
    this.#loss = undefined;
  }

  stop(): void {
    this.#server.close();
    this.#hangUp();
  }

  #carry(side: Side, source: Socket, sink: Socket): void {
    let queue = Promise.resolve();
    this.#sockets.add(source);
    source.on('data', (bytes: Buffer) => void (queue = queue.then(() => this.#pass(side, bytes, sink))));
    source.on('error', () => source.destroy());
    source.on('close', () => {
      this.#sockets.delete(source);
      void queue.then(() => sink.end());
    });
  }

  async #pass(side: Side, bytes: Buffer, sink: Socket): Promise<void> {
    if (await this.#isLost(side)) return;
    const isPaced = this.#loss?.hasBegun === false && this.#loss.from !== side;
    if (!isPaced) return void sink.write(bytes);
    for (let start = 0; start < bytes.length; start += PIECE_BYTES) {
      sink.write(bytes.subarray(start, start + PIECE_BYTES));
      await sleep(PIECE_MS);
    }
  }

  async #isLost(side: Side): Promise<boolean> {
    const loss = this.#loss;
    if (loss?.from !== side) return false;
    if (!loss.hasBegun && (await loss.isDue())) {
      loss.hasBegun = true;
      setTimeout(() => {
        this.#hangUp();
        loss.ended();
      }, LINGER_MS);
    }
    return loss.hasBegun;
  }

  #hangUp(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
