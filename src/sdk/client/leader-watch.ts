/** Finds out which of a node's daemons leads, and notices when another one does. */
import { parseJson } from '../../../protocols/json.ts';
import { ConnectionError } from '../../api/errors.ts';
import { READY_PATH } from '../../api/request-limits.ts';
import { contract } from '../../features/all/contract.ts';
import { callOver, send, type ClientOptions } from './transport.ts';

/** A leader that has been silent for this long is asked before it gets a call, and while it has some. */
const FRESH_MS = 1_000;
/** A former leader that still answers has this long to end its calls, since it knows best what became of them. */
const GRACE_MS = 5_000;

const DOUBT_HINT = 'the node may have executed the call: check its result before you repeat it';

/** A daemon, for as long as the client takes it for the leader. */
export interface Leader {
  readonly address: ClientOptions;
  /** See `Identify`. */
  readonly caller: string;
  /** The calls and streams that wait for this daemon. They are aborted when the client gives it up. */
  readonly underway: Set<AbortController>;
}

/** Asks the daemons only while somebody waits for one. Its timers do not keep the process alive. */
export class LeaderWatch {
  readonly #addresses: readonly ClientOptions[];
  readonly #patienceMs: number;
  readonly #identify: Identify;
  readonly #reasons = new Map<ClientOptions, string>();
  #leader: Leader | undefined;
  #heardAtMs = 0;
  #isDoubted = false;
  #round: Promise<Leader | undefined> | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** A leader that is not ready for `patienceMs` is given up, also if no other daemon leads. */
  constructor(addresses: readonly ClientOptions[], patienceMs: number) {
    this.#addresses = addresses;
    this.#patienceMs = patienceMs;
    this.#identify = new Set(addresses.map(({ token }) => token)).size === 1 ? byToken : byAsking;
  }

  /** The leader, if it has answered just now. */
  get fresh(): Leader | undefined {
    return this.#isDoubted || performance.now() - this.#heardAtMs > FRESH_MS ? undefined : this.#leader;
  }

  /** Says of each address why it was not taken for the leader. */
  get reasons(): string {
    return this.#addresses.flatMap((address) => this.#reasons.get(address) ?? []).join('; ');
  }

  /** Asks the daemons once. Callers at the same time share the questions. */
  look(): Promise<Leader | undefined> {
    return (this.#round ??= this.#ask().finally(() => (this.#round = undefined)));
  }

  heardFrom(leader: Leader): void {
    if (leader === this.#leader) this.#heardAtMs = performance.now();
  }

  doubt(leader: Leader): void {
    if (leader === this.#leader) this.#isDoubted = true;
  }

  /** Aborts `waiting` with a `ConnectionError` if the leader is given up before the returned function is called. */
  guard(leader: Leader, waiting: AbortController): () => void {
    leader.underway.add(waiting);
    this.#timer ??= setInterval(() => this.#check(), FRESH_MS / 2).unref();
    return () => void leader.underway.delete(waiting);
  }

  #check(): void {
    if ((this.#leader?.underway.size ?? 0) === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    } else if (this.fresh === undefined) void this.look();
  }

  /** The known leader is asked first, since a former one that wakes may call itself ready for a moment. */
  async #ask(): Promise<Leader | undefined> {
    const known = this.#leader;
    const answer = known && (await this.#probe(known.address, byToken));
    if (known !== undefined && answer?.state === 'ready') return this.#trust(known);
    this.#isDoubted = true;
    const others = this.#addresses.filter((address) => address !== known?.address);
    const found = await Promise.any(others.map((address) => this.#asLeader(address))).catch(() => undefined);
    if (known !== undefined && (found !== undefined || performance.now() - this.#heardAtMs > this.#patienceMs)) {
      this.#leader = undefined;
      setTimeout(() => giveUp(known), answer?.state === 'silent' ? 0 : GRACE_MS).unref();
    }
    return found && this.#trust(found);
  }

  async #asLeader(address: ClientOptions): Promise<Leader> {
    const answer = await this.#probe(address, this.#identify);
    if (answer.state !== 'ready') throw new Error(answer.why);
    return { address, caller: answer.caller, underway: new Set() };
  }

  async #probe(address: ClientOptions, identify: Identify): Promise<Probe> {
    const answer = await probe(address, identify);
    if (answer.state === 'ready') this.#reasons.delete(address);
    else this.#reasons.set(address, answer.why);
    return answer;
  }

  #trust(leader: Leader): Leader {
    this.#leader = leader;
    this.#isDoubted = false;
    this.heardFrom(leader);
    return leader;
  }
}

function giveUp({ address: { url }, underway }: Leader): void {
  const message = `the daemon at ${url} no longer leads, and has not answered`;
  const error = new ConnectionError('unreachable', url, message, { hint: DOUBT_HINT });
  for (const waiting of underway) waiting.abort(error);
}

// Asks one daemon whether it leads.

/** A daemon that takes longer than this to answer counts as frozen or cut off. */
const PROBE_TIMEOUT_MS = 2_000;

export type Probe =
  | { readonly state: 'ready'; readonly caller: string }
  | { readonly state: 'notReady' | 'silent'; readonly why: string };

/** Names whoever calls at an address. Two addresses with the same caller share their idempotency keys. */
export type Identify = (address: ClientOptions, signal: AbortSignal) => Promise<string>;

/** Never rejects. */
async function probe(address: ClientOptions, identify: Identify): Promise<Probe> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  try {
    const { status, text } = await send(address, { method: 'GET', path: READY_PATH, body: undefined }, signal);
    const { ready } = Object(parseJson(text)) as { readonly ready?: unknown };
    if (status === 200 && ready === true) return { state: 'ready', caller: await identify(address, signal) };
    const what = ready === false ? 'does not lead, or is not up' : `answers ${READY_PATH} with HTTP status ${status}`;
    return { state: 'notReady', why: `${address.url} ${what}` };
  } catch (error) {
    return signal.aborted
      ? { state: 'silent', why: `${address.url} does not answer in time` }
      : { state: 'notReady', why: `${address.url}: ${(error as Error).message}` };
  }
}

const byToken: Identify = ({ token }) => Promise.resolve(token);

/** Each machine has its own full-access token, and all of those are one caller to the node. */
const byAsking: Identify = async (address, signal) => {
  const { all } = (await callOver(address, contract.showtoken.http, {}, signal)) as { readonly all: boolean };
  if (!all) return address.token;
  const { nodeId } = (await callOver(address, contract.getinfo.http, {}, signal)) as { readonly nodeId: string };
  return `the owner of ${nodeId}`;
};
