/** Keeps a daemon's onion services in Tor, and tells whether Tor can be used. */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { harmless } from '../../../protocols/harmless-text.ts';
import type { TorInfo } from '../../api/contract/node.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { messageOf } from '../../lightning/network/errors.ts';
import { deadline } from '../tcp/deadline.ts';
import { openSocket } from '../tcp/dialer.ts';
import { ControlConnection, ControlRefusal } from './control-connection.ts';
import type { OnionKey } from './onion-key.ts';

/** Tor is checked at this interval, so the services are back this soon after it has restarted. */
export const CHECK_MS = 3_000;
/** Each of Tor's two ports has this long for a check. */
const ANSWER_MS = 20_000;
/** A Tor that has just started may take this long for its first circuit. */
export const BOOTSTRAP_MS = 120_000;
/** SOCKS5, with two methods: no login, or user name and password (RFC 1928, section 3). */
const GREETING = Uint8Array.of(5, 2, 0, 2);

export interface OnionService {
  readonly key: OnionKey;
  /** Each port of the service, with the `host:port` to which Tor passes its connections. */
  readonly ports: ReadonlyMap<number, string>;
}

export interface TorWatchOptions extends ControlLogin {
  readonly socks: NodeAddress;
  /** An IP address with a port, or the path of a socket. Without it there are no onion services. */
  readonly control?: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type TorStatus = Pick<TorInfo, 'state' | 'problem'>;

export class TorWatch {
  readonly #options: TorWatchOptions;
  readonly #services: OnionService[] = [];
  readonly #tasks: Tasks;
  /** Tor forgets a service with the connection that added it, so the two are kept together. */
  #session: { readonly control: ControlConnection; readonly added: Set<OnionService> } | undefined;
  #status: TorStatus = { state: 'connecting' };
  #withoutCircuitSinceMs: number | undefined;
  /** Ends the wait that follows the present check. */
  #wake = (): void => {};

  constructor(options: TorWatchOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
  }

  get status(): TorStatus {
    return this.#status;
  }

  start(alarms: Pick<Alarms, 'raise' | 'clear'>): void {
    void this.#run(alarms);
  }

  /** Has Tor offer a service from now on, also after Tor restarts. Its ports must listen already. */
  offer(service: OnionService): void {
    this.#services.push(service);
    if (this.#status.state === 'ready') this.#status = { state: 'connecting' };
    this.#wake();
  }

  stop(): void {
    this.#tasks.stop();
    this.#session?.control.close();
    this.#wake();
  }

  async #run(alarms: Pick<Alarms, 'raise' | 'clear'>): Promise<void> {
    while (!this.#tasks.isStopped) {
      const { promise: woken, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      const status = await this.#check();
      if (this.#tasks.isStopped) return;
      this.#status = status;
      if (status.state === 'down')
        alarms.raise('tor_away', 'tor', { message: `Tor cannot be used: ${status.problem}` });
      else alarms.clear('tor_away', 'tor');
      const cancel = this.#tasks.after(CHECK_MS, resolve);
      await woken;
      cancel();
    }
  }

  async #check(): Promise<TorStatus> {
    const { socks, control, clock } = this.#options;
    const problems: string[] = [];
    const tried = async <T>(port: string, check: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> => {
      const limit = deadline(clock, ANSWER_MS, this.#tasks.signal);
      return check(limit.signal)
        .catch((error: unknown) => void problems.push(`its ${port} fails: ${messageOf(error)}`))
        .finally(() => limit.clear());
    };
    await tried(`SOCKS port ${toHostPort(socks)} (tor.socks)`, (signal) => greet(socks, signal));
    const hasCircuit =
      control === undefined ||
      (await tried(`control port ${control} (tor.control)`, (signal) => this.#renew(control, signal)));
    this.#withoutCircuitSinceMs = hasCircuit === false ? (this.#withoutCircuitSinceMs ?? clock.now()) : undefined;
    if (problems.length > 0) return { state: 'down', problem: problems.join('; ') };
    if (this.#withoutCircuitSinceMs === undefined) return { state: 'ready' };
    const state = clock.now() - this.#withoutCircuitSinceMs < BOOTSTRAP_MS ? 'connecting' : 'down';
    return { state, problem: 'it has no circuit to its network' };
  }

  /** Adds the services that Tor lacks, and returns whether Tor has a circuit. */
  async #renew(place: string, signal: AbortSignal): Promise<boolean> {
    if (this.#session?.control.isOpen !== true)
      this.#session = { control: await this.#logIn(place, signal), added: new Set() };
    const { control, added } = this.#session;
    try {
      const [reply] = await control.ask('GETINFO status/circuit-established', signal).catch((error: unknown) => {
        // A filter in front of the port may allow little else than `ADD_ONION`.
        if (error instanceof ControlRefusal) return [];
        throw error;
      });
      for (const service of this.#services) {
        if (added.has(service)) continue;
        await addOnion(control, service, signal);
        added.add(service);
        this.#options.logger.info(`Tor offers the onion service ${service.key.host}`);
      }
      return reply !== 'status/circuit-established=0';
    } catch (error) {
      // After a refusal the connection is sound, and holds the other services.
      if (!(error instanceof ControlRefusal)) control.close();
      throw error;
    }
  }

  async #logIn(place: string, signal: AbortSignal): Promise<ControlConnection> {
    const control = await ControlConnection.open(place, signal).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code !== 'EACCES') throw cause;
      throw new Error("this user may not open it: add the user to Tor's group (debian-tor on Debian)", { cause });
    });
    try {
      await logIn(control, this.#options, signal);
    } catch (error) {
      control.close();
      throw error;
    }
    return control;
  }
}

/** control-spec, "ADD_ONION". The service is not detached, so that it ends with this process, however that ends. */
async function addOnion(control: ControlConnection, { key, ports }: OnionService, signal: AbortSignal): Promise<void> {
  const targets = [...ports].map(([port, target]) => `Port=${port},${target}`);
  const reply = await control.ask(`ADD_ONION ${key.blob} ${targets.join(' ')}`, signal);
  if (!reply.includes(`ServiceID=${key.host.replace(/\.onion$/, '')}`))
    throw new Error(`it created an onion service other than ${key.host}`);
}

/** Checks that a SOCKS5 proxy answers, and asks it for no connection. */
async function greet({ host, port }: NodeAddress, signal: AbortSignal): Promise<void> {
  const socket = await openSocket({ host, port }, signal);
  try {
    socket.write(GREETING);
    const [answer] = (await Promise.race([once(socket, 'data', { signal }), once(socket, 'end')]).catch(
      () => [],
    )) as Buffer[];
    if (answer?.[0] !== 5) throw new Error('the service at that address is not a SOCKS5 proxy');
  } finally {
    socket.destroy();
  }
}

// Logs in to Tor's control port (control-spec, "PROTOCOLINFO", "AUTHCHALLENGE" and "AUTHENTICATE").

const COOKIE_BYTES = 32;
const SERVER_KEY = 'Tor safe cookie authentication server-to-controller hash';
const CONTROLLER_KEY = 'Tor safe cookie authentication controller-to-server hash';

export interface ControlLogin {
  readonly password?: string | undefined;
  /** Default: the file that Tor names. */
  readonly cookieFile?: string | undefined;
}

/** Rejects with a reason that says what to set. */
async function logIn(control: ControlConnection, login: ControlLogin, signal: AbortSignal): Promise<void> {
  const auth = (await control.ask('PROTOCOLINFO 1', signal)).find((line) => line.startsWith('AUTH ')) ?? '';
  const methods = /METHODS=(\S+)/.exec(auth)?.[1]?.split(',') ?? [];
  const named = /COOKIEFILE="((?:[^"\\]|\\.)*)"/.exec(auth)?.[1];
  const { password, cookieFile = named === undefined ? undefined : unescaped(named) } = login;
  let proof: Buffer;
  if (password !== undefined) {
    if (!methods.includes('HASHEDPASSWORD'))
      throw new Error('Tor has no HashedControlPassword: leave out tor.password');
    proof = Buffer.from(password);
  } else if (methods.includes('SAFECOOKIE') && cookieFile !== undefined) {
    proof = await safeCookieProof(control, readCookie(cookieFile), signal);
  } else if (methods.includes('COOKIE')) {
    // This method sends the file itself, so whoever has the port could otherwise read any file of 32 bytes.
    if (login.cookieFile === undefined) throw new Error('it wants a cookie without SAFECOOKIE: set tor.cookie_file');
    proof = readCookie(login.cookieFile);
  } else if (methods.includes('NULL')) {
    if (login.cookieFile !== undefined) throw new Error('Tor has no CookieAuthentication: leave out tor.cookie_file');
    proof = Buffer.alloc(0);
  } else {
    throw new Error('it wants a password: set tor.password, or CookieAuthentication 1 in the torrc');
  }
  await control.ask(`AUTHENTICATE ${proof.toString('hex')}`.trim(), signal);
}

/** Tor proves first that it knows the cookie. So a program that has taken its port gets neither a proof nor a key. */
async function safeCookieProof(control: ControlConnection, cookie: Buffer, signal: AbortSignal): Promise<Buffer> {
  const nonce = randomBytes(32);
  const [reply = ''] = await control.ask(`AUTHCHALLENGE SAFECOOKIE ${nonce.toString('hex')}`, signal);
  const field = (name: string): Buffer =>
    Buffer.from(new RegExp(`${name}=([0-9a-f]{64})`, 'i').exec(reply)?.[1] ?? '', 'hex');
  const hash = (key: string): Buffer =>
    createHmac('sha256', key).update(cookie).update(nonce).update(field('SERVERNONCE')).digest();
  const theirs = field('SERVERHASH');
  if (theirs.length === 0 || !timingSafeEqual(theirs, hash(SERVER_KEY)))
    throw new Error("it does not know the cookie: the file belongs to another Tor instance, or the port is not Tor's");
  return hash(CONTROLLER_KEY);
}

/** Tor writes a new cookie at each start, so the file is read for each login. */
function readCookie(path: string): Buffer {
  const shown = harmless(path.slice(0, 300));
  let cookie: Buffer | undefined;
  try {
    // A pipe would stop the node until somebody writes to it.
    const stats = statSync(path);
    if (stats.isFile() && stats.size === COOKIE_BYTES) cookie = readFileSync(path);
  } catch (cause) {
    const advice = "add this user to Tor's group (debian-tor on Debian), or set tor.cookie_file or tor.password";
    throw new Error(`its cookie ${shown} cannot be read (${(cause as NodeJS.ErrnoException).code}): ${advice}`, {
      cause,
    });
  }
  if (cookie === undefined) throw new Error(`${shown} is not a Tor cookie, which is a file of ${COOKIE_BYTES} bytes`);
  return cookie;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Tor escapes a path as C does, and writes each byte beyond ASCII in octal. */
function unescaped(text: string): string {
  const bytes = text.replaceAll(/\\(?:([0-7]{1,3})|(.))/g, (_, octal: string | undefined, other: string) =>
    octal === undefined ? (ESCAPES[other] ?? other) : String.fromCodePoint(Number.parseInt(octal, 8)),
  );
  return Buffer.from(bytes, 'latin1').toString();
}
