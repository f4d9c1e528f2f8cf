import { createActor, type Actor } from 'xstate';
import {
  bitcoinPeerMachine,
  type BitcoinPeerEffect,
  type BitcoinPeerEvent,
} from '../../../machines/light/bitcoin-peer.machine.ts';
import { encodeFrame, FrameReader, type Frame } from '../../../protocols/bitcoin/framing.ts';
import { INVENTORY, PROTOCOL_VERSION, SERVICES } from '../../../protocols/bitcoin/messages.ts';
import type { BitcoinMessage, Command, MessageOf } from '../../../protocols/bitcoin/messages.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { addressText } from './address-book.ts';
import type { BitcoinNetwork } from './networks.ts';
import type { BitcoinAddress, BitcoinConnection, BitcoinTransport } from './transport.ts';

/** A peer has this long for an answer, and as long again each time that `LEAST_BYTES` of blocks or filters have come. */
const ANSWER_MS = 60_000;
const LEAST_BYTES = 60_000;
/** No answer may take longer, so a peer that drips bytes is dropped too. A slower line could not keep up with the chain. */
const LONGEST_ANSWER_MS = 600_000;
/** Only the answers to these requests have megabytes. */
const LARGE: ReadonlySet<Command> = new Set(['getdata', 'getcfilters']);
/** A peer may send so many messages that nobody asked for. */
const MESSAGE_RATE = { burst: 500, perSecond: 500 };
/** A peer may send so many bytes beside blocks, filters and new headers. Blocks take up to 7 kB a second on average. */
const BYTE_RATE = { burst: 20_000_000, perSecond: 100_000 };
/** Bitcoin Core relays no larger transaction. */
const MAX_TRANSACTION_BYTES = 400_000;
/** BIP 159: a pruned node has at least this many of the newest blocks. */
const LIMITED_BLOCKS = 288;

/** Thrown by whoever reads a message that no honest node sends. The peer is then banned. */
export class PeerLie extends Error {}

export interface PeerOptions {
  readonly address: BitcoinAddress;
  readonly network: BitcoinNetwork;
  readonly transport: BitcoinTransport;
  readonly clock: Clock;
  readonly nonce: bigint;
  readonly onReady: (peer: Peer) => void;
  /** Gets the messages that answer no question. */
  readonly onMessage: (peer: Peer, message: BitcoinMessage) => void;
  /** Called once. A timeout is no lie. */
  readonly onEnd: (peer: Peer, reason: string, hasMisbehaved: boolean) => void;
}

/** Looks at a message, and says whether it is none of the answer, a part of it, or its end. May throw `PeerLie`. */
export type AnswerReader<T> = (message: BitcoinMessage) => undefined | 'more' | { readonly value: T };

interface Question {
  readonly isLarge: boolean;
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
  /** BIP 339: the peer has sent `wtxidrelay`. Any other peer knows transactions only by txid. */
  usesWtxids = false;
  /** The peer takes turns with others to tell its headers, so it may have more blocks than `best` shows. */
  isInLine = false;
  readonly #options: PeerOptions;
  readonly #connection: BitcoinConnection;
  readonly #frames: FrameReader;
  readonly #questions = new Set<Question>();
  readonly #actor: Actor<typeof bitcoinPeerMachine>;
  readonly #effects: BitcoinPeerEffect[] = [];
  readonly #messageLimit: RateLimiter;
  readonly #byteLimit: RateLimiter;
  #version: MessageOf<'version'> | undefined;
  #cancelTimer: () => void = () => {};
  /** So many transactions were requested from the peer, and have been neither sent nor denied. */
  #owedTransactions = 0;
  #answeredBytes = 0;

  constructor(options: PeerOptions) {
    const { address, network, transport, clock, nonce } = (this.#options = options);
    this.address = address;
    this.name = addressText(address);
    this.#messageLimit = new RateLimiter(clock, MESSAGE_RATE, 1);
    this.#byteLimit = new RateLimiter(clock, BYTE_RATE, 1);
    this.#actor = createActor(bitcoinPeerMachine, { input: { emit: (effect) => void this.#effects.push(effect) } });
    this.#frames = new FrameReader(network.magic);
    this.#connection = transport.connect(address, {
      onData: (chunk) => {
        try {
          for (const frame of this.#frames.push(chunk)) {
            if (this.#hasEnded) return;
            this.#take(frame);
          }
        } catch (error) {
          this.end(error instanceof Error ? error.message : String(error), error instanceof PeerLie);
        }
      },
      onEnd: (reason) => this.end(reason),
    });
    this.#actor.start();
    this.#runEffects();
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
    return this.#actor.getSnapshot().matches('ready');
  }

  get hasFilters(): boolean {
    return this.#offers(SERVICES.compactFilters);
  }

  get takesTransactions(): boolean {
    return this.#version?.relay === true;
  }

  /** The height that the peer claimed when it connected. It is only a hint, since it may be a lie. */
  get claimedHeight(): number {
    return this.#version?.height ?? 0;
  }

  /** Counts the bytes of answers so far. An unfinished message counts until it turns out to be none. */
  get progressBytes(): number {
    return this.#answeredBytes + this.#frames.pendingBytes;
  }

  /** Tells whether the peer has not pruned a block of its chain. */
  keeps(height: number): boolean {
    return this.#offers(SERVICES.network) || (this.best?.height ?? height) - height < LIMITED_BLOCKS;
  }

  send(message: BitcoinMessage): void {
    if (message.command === 'getdata')
      this.#owedTransactions += message.items.filter(({ type }) => type !== INVENTORY.witnessBlock).length;
    if (!this.#hasEnded) this.#connection.send(encodeFrame(this.#options.network.magic, message));
  }

  /** Sends a request. Rejects with `ChainUnavailableError` if the peer goes; one that does not answer is made to go. */
  ask<T>(request: BitcoinMessage, read: AnswerReader<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#hasEnded) return reject(new ChainUnavailableError(`the Bitcoin peer ${this.name} has disconnected`));
      const cancel = this.#limitTime(request.command);
      const question: Question = {
        isLarge: LARGE.has(request.command),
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

  end(reason: string, hasMisbehaved = false): void {
    this.#step({ type: 'end', reason, hasMisbehaved });
  }

  /** Counts bytes that brought nothing which the node needs, and ends the connection if they are too many. */
  charge(bytes: number): void {
    if (!this.#byteLimit.take(this.name, bytes)) this.end('it sent too much');
  }

  get #hasEnded(): boolean {
    return this.#actor.getSnapshot().matches('ended');
  }

  /** Ends the connection unless the returned function is called in time. A peer answers in order, so a pong may wait too. */
  #limitTime(command: Command): () => void {
    const isBusy = (): boolean => [...this.#questions].some(({ isLarge }) => isLarge);
    let cancel: () => void;
    const wait = (waitedMs: number): void => {
      const [before, wasBusy] = [this.progressBytes, isBusy()];
      cancel = this.#options.clock.setTimer(ANSWER_MS, () => {
        const isComing = (wasBusy || isBusy()) && this.progressBytes - before >= LEAST_BYTES;
        if (!isComing || waitedMs + ANSWER_MS >= LONGEST_ANSWER_MS) return this.end(`it did not answer ${command}`);
        wait(waitedMs + ANSWER_MS);
      });
    };
    wait(0);
    return () => cancel();
  }

  #offers(service: bigint): boolean {
    return ((this.#version?.services ?? 0n) & service) !== 0n;
  }

  #take({ message, size }: Frame): void {
    if (message !== undefined && [...this.#questions].some((question) => question.take(message))) {
      this.#answeredBytes += size;
      return;
    }
    const answered = message?.command === 'tx' ? 1 : message?.command === 'notfound' ? message.items.length : 0;
    const isWanted = answered > 0 && answered <= this.#owedTransactions;
    if (isWanted) this.#owedTransactions -= answered;
    else if (!this.#messageLimit.take(this.name)) return this.end('it sent too many messages');
    // Transactions count although they were requested, since the peer chooses how many it announces.
    this.charge(size);
    if (message === undefined || this.#hasEnded) return;
    if (message.command === 'tx' && (!isWanted || message.bytes.length > MAX_TRANSACTION_BYTES)) return;
    if (!this.isReady) this.#greet(message);
    else if (message.command === 'ping') this.send({ command: 'pong', nonce: message.nonce });
    else if (message.command === 'feefilter') this.floorSatPerKvb = message.satPerKvb;
    else this.#options.onMessage(this, message);
  }

  #greet(message: BitcoinMessage): void {
    if (message.command === 'wtxidrelay') this.usesWtxids = true;
    if (message.command === 'verack') this.#step({ type: 'verack' });
    if (message.command !== 'version' || !this.#actor.getSnapshot().matches({ greeting: 'awaitingVersion' })) return;
    this.#version = message;
    if (this.#offers(this.#options.network.forkServices ?? 0n))
      return this.end("it follows the chain of Bitcoin Knots, which is not Bitcoin's");
    this.clockOffsetSeconds = Number(message.time) - Math.floor(this.#options.clock.now() / 1_000);
    const hasBlocks = this.#offers(SERVICES.network | SERVICES.networkLimited) && this.#offers(SERVICES.witness);
    this.#step({ type: 'version', isUseful: hasBlocks && message.version >= PROTOCOL_VERSION });
  }

  #step(event: BitcoinPeerEvent): void {
    this.#actor.send(event);
    this.#runEffects();
  }

  #runEffects(): void {
    for (const effect of this.#effects.splice(0)) {
      switch (effect.type) {
        case 'setTimer':
          this.#cancelTimer();
          this.#cancelTimer = this.#options.clock.setTimer(effect.delayMs, () => this.#step({ type: 'timer' }));
          break;
        case 'sendVerack':
          // BIP 339 and BIP 155 want the first two between `version` and `verack`.
          for (const command of ['wtxidrelay', 'sendaddrv2', 'verack'] as const) this.send({ command });
          break;
        case 'ping':
          void this.ping();
          break;
        case 'tellReady':
          this.#options.onReady(this);
          break;
        case 'close':
          this.#close(effect.reason, effect.hasMisbehaved);
      }
    }
  }

  #close(reason: string, hasMisbehaved: boolean): void {
    this.#cancelTimer();
    this.#connection.close();
    const error = new ChainUnavailableError(`the Bitcoin peer ${this.name} has disconnected: ${reason}`);
    for (const question of this.#questions) question.fail(error);
    this.#questions.clear();
    this.#options.onEnd(this, reason, hasMisbehaved);
  }
}
