import { encodeFrame, FrameReader } from '../../../protocols/bitcoin/framing.ts';
import { INVENTORY, PROTOCOL_VERSION, SERVICES } from '../../../protocols/bitcoin/messages.ts';
import type { BitcoinMessage, MessageOf } from '../../../protocols/bitcoin/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { addressText } from './address-book.ts';
import type { BitcoinAddress, BitcoinConnection, BitcoinTransport } from './transport.ts';

/** This leaves time for a circuit of Tor. */
const HANDSHAKE_MS = 45_000;
/** A peer has this long for a whole answer, so one that trickles it gains nothing. */
const ANSWER_MS = 60_000;
const PING_INTERVAL_MS = 120_000;
/** In each second a peer may send this many messages that nobody asked for. */
const MAX_UNASKED_PER_SECOND = 500;
/** Bitcoin Core relays no larger transaction. */
const MAX_TRANSACTION_BYTES = 400_000;
/** BIP 159: a pruned node has at least this many of the newest blocks. */
const LIMITED_BLOCKS = 288;

/** Thrown by whoever reads a message that no honest node sends. The peer is then banned. */
export class PeerLie extends Error {}

export interface PeerOptions {
  readonly address: BitcoinAddress;
  readonly magic: Uint8Array;
  readonly transport: BitcoinTransport;
  readonly clock: Clock;
  readonly nonce: bigint;
  readonly onReady: (peer: Peer) => void;
  /** Gets the messages that answer no question. */
  readonly onMessage: (peer: Peer, message: BitcoinMessage) => void;
  /** Called once. A timeout is no lie. */
  readonly onEnd: (peer: Peer, reason: string, hasLied: boolean) => void;
}

/** Looks at a message, and says whether it is none of the answer, a part of it, or its end. May throw `PeerLie`. */
export type AnswerReader<T> = (message: BitcoinMessage) => undefined | 'more' | { readonly value: T };

interface Question {
  take(message: BitcoinMessage): boolean;
  fail(error: Error): void;
}

/** One connection to a Bitcoin node. */
export class Peer {
  readonly address: BitcoinAddress;
  readonly name: string;
  /** The highest block that the peer has shown to have. */
  best: { readonly height: number; readonly hash: string } | undefined;
  /** The peer's last `feefilter` (BIP 133). */
  floorSatPerKvb: bigint | undefined;
  /** How far the peer's clock is ahead of ours. */
  clockOffsetSeconds = 0;
  readonly #options: PeerOptions;
  readonly #connection: BitcoinConnection;
  readonly #questions = new Set<Question>();
  #version: MessageOf<'version'> | undefined;
  #state: 'greeting' | 'ready' | 'ended' = 'greeting';
  #cancelTimer: () => void;
  /** So many transactions were requested from the peer, and have been neither sent nor denied. */
  #owedTransactions = 0;
  #unasked = { second: 0, count: 0 };

  constructor(options: PeerOptions) {
    const { address, magic, transport, clock, nonce } = (this.#options = options);
    this.address = address;
    this.name = addressText(address);
    const frames = new FrameReader(magic);
    this.#connection = transport.connect(address, {
      onData: (chunk) => {
        try {
          for (const message of frames.push(chunk)) this.#take(message);
        } catch (error) {
          this.end(error instanceof Error ? error.message : String(error), error instanceof PeerLie);
        }
      },
      onEnd: (reason) => this.end(reason),
    });
    this.#cancelTimer = clock.setTimer(HANDSHAKE_MS, () => this.end('it did not answer'));
    const nobody = { services: 0n, ip: new Uint8Array(16), port: 0 };
    this.send({
      command: 'version',
      version: PROTOCOL_VERSION,
      // Bitcoin Core asks for a transaction without its witnesses unless this bit is set.
      services: SERVICES.witness,
      time: BigInt(Math.floor(clock.now() / 1_000)),
      receiver: nobody,
      sender: nobody,
      nonce,
      userAgent: new TextEncoder().encode('/Runnel/'),
      height: 0,
      // Without this, a peer would not answer our requests for transactions.
      relay: true,
    });
  }

  get isReady(): boolean {
    return this.#state === 'ready';
  }

  get hasFilters(): boolean {
    return this.#offers(SERVICES.compactFilters);
  }

  get takesTransactions(): boolean {
    return this.#version?.relay === true;
  }

  /** The height that the peer claimed when it connected. It serves only to show progress. */
  get claimedHeight(): number {
    return this.#version?.height ?? 0;
  }

  /** Tells whether the peer has not pruned a block of its chain. */
  keeps(height: number): boolean {
    return this.#offers(SERVICES.network) || (this.best?.height ?? height) - height < LIMITED_BLOCKS;
  }

  send(message: BitcoinMessage): void {
    if (message.command === 'getdata')
      this.#owedTransactions += message.items.filter(({ type }) => type !== INVENTORY.witnessBlock).length;
    if (this.#state !== 'ended') this.#connection.send(encodeFrame(this.#options.magic, message));
  }

  /** Sends a request. Rejects with `ChainUnavailableError` if the peer goes; one that does not answer is made to go. */
  ask<T>(request: BitcoinMessage, read: AnswerReader<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#state === 'ended') return reject(new ChainUnavailableError(`the Bitcoin peer ${this.name} is gone`));
      const cancel = this.#options.clock.setTimer(ANSWER_MS, () => this.end(`it did not answer ${request.command}`));
      const question: Question = {
        take: (message) => {
          const answer = read(message);
          if (answer === undefined) return false;
          if (answer !== 'more') {
            cancel();
            this.#questions.delete(question);
            resolve(answer.value);
          }
          return true;
        },
        fail(error) {
          cancel();
          reject(error);
        },
      };
      this.#questions.add(question);
      this.send(request);
    });
  }

  /** Resolves when the peer has answered, or is gone. */
  async ping(): Promise<void> {
    const isPong = (message: BitcoinMessage) => (message.command === 'pong' ? { value: true } : undefined);
    await this.ask({ command: 'ping', nonce: this.#options.nonce }, isPong).catch(() => {});
  }

  end(reason: string, hasLied = false): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#cancelTimer();
    this.#connection.close();
    const error = new ChainUnavailableError(`the Bitcoin peer ${this.name} is gone: ${reason}`);
    for (const question of this.#questions) question.fail(error);
    this.#questions.clear();
    this.#options.onEnd(this, reason, hasLied);
  }

  #offers(service: bigint): boolean {
    return ((this.#version?.services ?? 0n) & service) !== 0n;
  }

  #take(message: BitcoinMessage): void {
    if (this.#state === 'ended') return;
    for (const question of this.#questions) if (question.take(message)) return;
    const second = Math.floor(this.#options.clock.now() / 1_000);
    if (second !== this.#unasked.second) this.#unasked = { second, count: 0 };
    const answered = message.command === 'tx' ? 1 : message.command === 'notfound' ? message.items.length : 0;
    const isWanted = answered > 0 && answered <= this.#owedTransactions;
    if (isWanted) this.#owedTransactions -= answered;
    if (!isWanted && ++this.#unasked.count > MAX_UNASKED_PER_SECOND) return this.end('it sent too many messages');
    if (message.command === 'tx' && (!isWanted || message.bytes.length > MAX_TRANSACTION_BYTES)) return;
    if (this.#state === 'greeting') this.#greet(message);
    else if (message.command === 'ping') this.send({ command: 'pong', nonce: message.nonce });
    else if (message.command === 'feefilter') this.floorSatPerKvb = message.satPerKvb;
    else this.#options.onMessage(this, message);
  }

  #greet(message: BitcoinMessage): void {
    if (message.command === 'version' && this.#version === undefined) {
      this.#version = message;
      this.clockOffsetSeconds = Number(message.time) - Math.floor(this.#options.clock.now() / 1_000);
      const hasBlocks = this.#offers(SERVICES.network | SERVICES.networkLimited) && this.#offers(SERVICES.witness);
      if (message.version < PROTOCOL_VERSION || !hasBlocks) return this.end('it serves no blocks, or is too old');
      // BIP 339 and BIP 155 want these between `version` and `verack`.
      for (const command of ['wtxidrelay', 'sendaddrv2', 'verack'] as const) this.send({ command });
    } else if (message.command === 'verack' && this.#version !== undefined) {
      this.#state = 'ready';
      this.#cancelTimer();
      this.#pingLater();
      this.#options.onReady(this);
    }
  }

  /** A connection that died while the machine slept shows no other sign of that. */
  #pingLater(): void {
    this.#cancelTimer = this.#options.clock.setTimer(PING_INTERVAL_MS, () => {
      this.#pingLater();
      void this.ping();
    });
  }
}
