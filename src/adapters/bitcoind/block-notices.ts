import { connect } from 'node:net';
import { answers, ask } from '../../bitcoin/chain/answers.ts';
import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import { ChainRpcError } from '../../bitcoin/chain/errors.ts';
import type { BlockNotices } from '../../bitcoin/chain/follower.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import { backoff, Tasks } from '../../common/runtime/tasks.ts';
import { OPENING, SubscriberReader, ZmqError, subscription } from './zmtp.ts';

const TOPIC = 'hashblock';
const MIN_RETRY_MS = 1_000;
/**
 * If bitcoind publishes no notices, it is asked again at this interval, since it may restart with another
 * configuration.
 */
const MAX_RETRY_MS = 60_000;

export interface ZmqNoticesOptions {
  readonly rpc: ChainRpc;
  /** The host of the RPC. It is used if the publisher listens on all addresses. */
  readonly rpcHost: string;
  /** Whether only a publisher at a loopback address may be dialled, as in Tor's strict mode. */
  readonly isLoopbackOnly?: boolean;
  readonly clock: Clock;
  /**
   * Called with undefined when notices begin to come, and with the reason when they do not. A reason is not repeated.
   */
  readonly onChange: (problem: string | undefined) => void;
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * Returns bitcoind's own notices of blocks over ZeroMQ. `getzmqnotifications` says whether and where bitcoind publishes
 * them.
 */
export function zmqBlockNotices(options: ZmqNoticesOptions): BlockNotices {
  return (onBlock, onListening) => {
    const listener = new Listener(options, onBlock, onListening);
    listener.begin();
    return () => listener.stop();
  };
}

class Listener {
  readonly #options: ZmqNoticesOptions;
  readonly #onBlock: () => void;
  readonly #onListening: (isListening: boolean) => void;
  readonly #tasks: Tasks;
  #isListening = false;
  #problem: string | undefined;
  #retryMs = MIN_RETRY_MS;
  #unsubscribe: () => void = () => {};

  constructor(options: ZmqNoticesOptions, onBlock: () => void, onListening: (isListening: boolean) => void) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#onBlock = onBlock;
    this.#onListening = onListening;
  }

  /** Asks bitcoind where it publishes notices, and subscribes there. */
  begin(): void {
    this.#findEndpoint().then(
      (endpoint) => this.#listen(endpoint),
      // The follower reports a backend that is unreachable.
      () => this.#end(undefined),
    );
  }

  stop(): void {
    this.#tasks.stop();
    this.#unsubscribe();
  }

  #listen(endpoint: Endpoint | string): void {
    if (this.#tasks.isStopped) return;
    if (typeof endpoint === 'string') {
      this.#retryMs = MAX_RETRY_MS;
      this.#end(endpoint);
      return;
    }
    this.#unsubscribe = subscribe({
      ...endpoint,
      topic: TOPIC,
      onReady: () => {
        this.#retryMs = MIN_RETRY_MS;
        this.#isListening = true;
        this.#problem = undefined;
        this.#options.onChange(undefined);
        this.#onListening(true);
      },
      onMessage: this.#onBlock,
      onEnd: (error) => this.#end(error.message),
    });
  }

  /** Reports that no notices come for now, and tries again later. */
  #end(problem: string | undefined): void {
    if (this.#tasks.isStopped) return;
    if (problem !== undefined && problem !== this.#problem) {
      this.#problem = problem;
      this.#options.onChange(problem);
    }
    if (this.#isListening) {
      this.#isListening = false;
      this.#onListening(false);
    }
    this.#tasks.after(this.#retryMs, () => this.begin());
    this.#retryMs = backoff(this.#retryMs, MAX_RETRY_MS);
  }

  /** Returns the address to subscribe to, or the reason why there is none. */
  async #findEndpoint(): Promise<Endpoint | string> {
    const { rpc, rpcHost, isLoopbackOnly = false } = this.#options;
    let addresses: string[];
    try {
      const notifications = await ask(rpc, answers.zmqNotifications, 'getzmqnotifications');
      addresses = notifications.filter(({ type }) => type === `pub${TOPIC}`).map(({ address }) => address);
    } catch (error) {
      // A bitcoind that was built without ZeroMQ does not know this call.
      if (!(error instanceof ChainRpcError)) throw error;
      addresses = [];
    }
    if (addresses.length === 0) return `bitcoind publishes no ${TOPIC} (zmqpub${TOPIC} in its configuration)`;
    const endpoint = addresses
      .map((address) => endpointOf(address, rpcHost))
      .find((each) => each !== undefined && (!isLoopbackOnly || isThisMachine(each.host)));
    return (
      endpoint ??
      `bitcoind publishes ${TOPIC} at ${addresses.join(', ')} only, which is not reachable over TCP from here`
    );
  }
}

/**
 * Returns the address to connect to for one that a publisher listens on, or undefined if it cannot be reached from
 * here.
 */
export function endpointOf(address: string, rpcHost: string): Endpoint | undefined {
  const match = /^tcp:\/\/(\*|\[[0-9a-fA-F:.]+\]|[0-9A-Za-z.-]+):([0-9]{1,5})$/.exec(address);
  const [, bound = '', digits = ''] = match ?? [];
  const port = Number(digits);
  if (match === null || port < 1 || port > 65_535) return undefined;
  const host = bound.replace(/^\[|\]$/g, '');
  const remote = rpcHost.replace(/^\[|\]$/g, '');
  if (['*', '0.0.0.0', '::'].includes(host)) return { host: remote, port };
  return isLoopback(host) && !isLoopback(remote) ? undefined : { host, port };
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(\.[0-9]{1,3}){3}$/.test(host);
}

const HANDSHAKE_TIMEOUT_MS = 10_000;
/**
 * Keep-alive probes begin after this time without data. The operating system decides how soon it then notices that the
 * other machine is gone.
 */
const KEEP_ALIVE_MS = 30_000;

export interface ZmqSubscription {
  readonly host: string;
  readonly port: number;
  readonly topic: string;
  /** Called when the publisher has answered, so that messages may come. */
  readonly onReady: () => void;
  /** Called for each message of the topic. */
  readonly onMessage: () => void;
  /**
   * Called once, with the reason why no more messages will come. It is not called if this side ended the subscription.
   */
  readonly onEnd: (error: ZmqError) => void;
}

/** Subscribes to a topic of a ZeroMQ publisher over TCP. The returned function ends the subscription. */
export function subscribe({ host, port, topic, onReady, onMessage, onEnd }: ZmqSubscription): () => void {
  const socket = connect({ host, port });
  let isOver = false;
  const end = (): boolean => {
    const wasOver = isOver;
    isOver = true;
    clearTimeout(timer);
    socket.destroy();
    return !wasOver;
  };
  const fail = (why: string, cause?: Error): void => {
    if (end()) onEnd(new ZmqError(`${host}:${port} ${why}`, { cause }));
  };
  const timer = setTimeout(() => fail(`was not ready within ${HANDSHAKE_TIMEOUT_MS} ms`), HANDSHAKE_TIMEOUT_MS);
  const reader = new SubscriberReader(
    topic,
    () => {
      clearTimeout(timer);
      socket.write(subscription(topic));
      onReady();
    },
    onMessage,
  );
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS).unref();
  timer.unref();
  socket.once('connect', () => socket.write(OPENING));
  socket.on('data', (bytes: Buffer) => {
    if (isOver) return;
    try {
      reader.push(bytes);
    } catch (error) {
      if (!(error instanceof ZmqError)) throw error;
      fail(error.message);
    }
  });
  socket.on('error', (error) => fail(`cannot be reached (${error.message})`, error));
  socket.once('close', () => fail('closed the connection'));
  return () => void end();
}
