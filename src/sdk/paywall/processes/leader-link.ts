import { connect, type Socket } from 'node:net';
import type { PauseNotice } from '../admission/holder.ts';
import { PaywallError } from '../errors.ts';
import type { Call, Reply, Results, ToFollower, ToLeader } from './messages.ts';
import { MessageSocket, socketIn } from './socket.ts';

interface Waiting {
  readonly resolve: (reply: Reply<never> | undefined) => void;
  readonly reject: (error: PaywallError) => void;
  readonly onPause: ((notice: PauseNotice) => void) | undefined;
}

/** A follower's connection with the leader. It keeps the process alive only while a call waits. */
export class LeaderLink {
  /** Resolves with the leader's shop. Rejects if nobody answers. */
  readonly shop: Promise<string>;
  /** These are called when the connection has ended, before the calls that wait resolve. */
  readonly onEnd = new Set<() => void>();
  readonly #connection: Socket;
  readonly #socket: MessageSocket<ToFollower, ToLeader>;
  readonly #waiting = new Map<number, Waiting>();
  #lastNumber = 0;
  #hasEnded = false;

  constructor(folder: string) {
    const address = socketIn(folder);
    const connection = connect(address.path).unref();
    let greet = (_shop: string): void => {};
    this.shop = new Promise((resolve, reject) => {
      greet = resolve;
      connection.on('error', reject).on('close', () => reject(new Error('it has ended the connection')));
    });
    this.#connection = connection;
    this.#socket = new MessageSocket(connection, (message) =>
      message.type === 'hello' ? greet(message.shop) : this.#hear(message),
    );
    connection.on('close', () => {
      address.release();
      this.#hasEnded = true;
      for (const listener of this.onEnd) listener();
      for (const { resolve } of this.#waiting.values()) resolve(undefined);
    });
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Resolves with undefined if the leader has gone without a reply. Rejects with `PaywallError` if it has failed. */
  call<Asked extends Call>(
    visit: number,
    call: Asked,
    onPause?: Waiting['onPause'],
  ): Promise<Reply<Results[Asked['type']]> | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#hasEnded) return resolve(undefined);
      const number = ++this.#lastNumber;
      if (this.#waiting.set(number, { resolve, reject, onPause }).size === 1) this.#connection.ref();
      this.#socket.send({ number, visit, call });
    });
  }

  close(): void {
    this.#socket.end();
  }

  #hear(message: Exclude<ToFollower, { type: 'hello' }>): void {
    const waiting = this.#waiting.get(message.number);
    if (message.type === 'paused') return waiting?.onPause?.(message.notice);
    this.#waiting.delete(message.number);
    if (this.#waiting.size === 0) this.#connection.unref();
    if (message.type === 'reply') waiting?.resolve(message.reply as Reply<never>);
    else waiting?.reject(new PaywallError('paywall_disk', message.reason));
  }
}
