import { nextSignerLink, signerLinkIs } from '../../../../machines/signer/link.machine.ts';
import type { SignerLinkEvent, SignerLinkState } from '../../../../machines/signer/link.machine.ts';
import type { StaticKey } from '../../../../protocols/noise/handshake.ts';
import { decodeGreeting, encodeGreeting, LINK_VERSION, versionFault } from '../../../../protocols/signer/greeting.ts';
import {
  batchOf,
  frameJoiner,
  framesOf,
  isOrdered,
  MAX_MESSAGE_BYTES,
  MAX_REQUESTS,
  reply,
  request,
} from '../../../../protocols/signer/messages.ts';
import type { Answer, Approval, Reply, Request, Status } from '../../../../protocols/signer/messages.ts';
import type { TowerAddress } from '../../../../protocols/watchtower/tower-address.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { backoff, type Tasks } from '../../../common/runtime/tasks.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { TowerConnection, TowerTransport } from '../../../lightning/network/tower-transport.ts';

export type Refused = Extract<Answer, { readonly type: 'refused' }>;

/** A request that the signer has not accepted yet. */
export interface Pending {
  request: Request;
  bytes: Uint8Array;
  /** True while the node takes updates out of a refused request. The signer must not accept the request meanwhile. */
  isHeld?: boolean;
  /** Set once the signer has accepted the request, or the node has dropped it. */
  result?: Uint8Array;
  isDropped?: boolean;
  readonly onDone?: (result: Uint8Array) => void;
  /** Returns true to drop the request. Otherwise its channel waits, and the node asks again. */
  readonly onRefused?: (refusal: Refused) => boolean;
  /** If present, the request is dropped with the connection. */
  readonly onLost?: () => void;
}

export const pendingOf = (asked: Request, handlers?: Pick<Pending, 'onDone' | 'onRefused' | 'onLost'>): Pending => ({
  request: asked,
  bytes: encode(request, asked),
  ...handlers,
});

export interface SignerLinkOptions {
  readonly transport: TowerTransport;
  readonly address: TowerAddress;
  readonly key: StaticKey;
  readonly tasks: Tasks;
  /** Returns the request with which each connection begins. */
  readonly hello: () => Pending;
  /** Called with `Greeting.taprootAccount`, before the signer's first reply. */
  readonly onTaprootAccount?: (account: Uint8Array) => void;
  /** Called for each request that leaves the queue, whether the signer has accepted it or not. */
  readonly onSettled: (pending: Pending) => void;
  /** Called after each reply, and after each change of the state. */
  readonly onChange: () => void;
}

/** The node asks for the status this often, and then repeats the requests that the signer has refused. */
const HEARTBEAT_MS = 5_000;
const ANSWER_TIMEOUT_MS = 20_000;
const FIRST_RETRY_MS = 100;
const LONGEST_RETRY_MS = 2_000;
const LOCKED_OUT = 'its owner has locked this node out for good, with `runnel signer lockout`';
/** Version 1 of the link takes the greeting for an invalid batch, and disconnects. */
const NO_GREETING =
  'if the signer is older than this node, upgrade it, and otherwise check that signer.pairing is its own';
const NO_RESULT = new Uint8Array();

const channelOf = ({ request: asked }: Pending): number | undefined =>
  'channelIndex' in asked && isOrdered(asked) ? asked.channelIndex : undefined;

/**
 * Keeps the node's requests until the signer has accepted them, and sends them in order, one batch at a time. All that
 * the node asks while a batch is under way shares the signer's next commit.
 */
export class SignerLink {
  state: SignerLinkState = 'connecting';
  /** Why the signer is unreachable. */
  problem = 'the node has not reached it yet';
  status: Status | undefined;
  remainingMsat = 0n;
  remainingCoverMsat = 0n;
  approvals: readonly Approval[] = [];
  /** The latest refusal in each channel that waits. */
  readonly refusals = new Map<number, Refused>();
  readonly #options: SignerLinkOptions;
  #queue: Pending[] = [];
  #sent: readonly Pending[] | undefined;
  #connection: TowerConnection | undefined;
  #isHeartbeatDue = false;
  #retryMs = FIRST_RETRY_MS;

  constructor(options: SignerLinkOptions) {
    this.#options = options;
  }

  get signs(): boolean {
    return signerLinkIs(this.state, 'signs');
  }

  get isLockedOut(): boolean {
    return this.problem === LOCKED_OUT && !this.signs;
  }

  get queued(): readonly Pending[] {
    return this.#queue;
  }

  start(): void {
    void this.#dial();
    this.#options.tasks.repeat(HEARTBEAT_MS, () => {
      this.#isHeartbeatDue = true;
      this.#pump();
    });
  }

  stop(): void {
    void this.#connection?.close();
    this.#connection = undefined;
    for (const { onLost } of this.#queue) onLost?.();
    this.drop(({ onLost }) => onLost !== undefined);
  }

  /** Without `sendsNow`, the requests go with the next batch. */
  push(pending: readonly Pending[], sendsNow = true): void {
    this.#queue.push(...pending);
    if (sendsNow) this.#pump();
  }

  /** Gives up the requests that match. An answer that is already on its way is ignored. */
  drop(matches: (pending: Pending) => boolean): void {
    for (const pending of this.#queue.filter(matches)) this.#settle(pending, NO_RESULT);
    this.#tidy();
  }

  /** Sends a held request again, with the requests of its channel that waited behind it. */
  resume(pending: Pending): void {
    pending.isHeld = false;
    this.refusals.delete(channelOf(pending) ?? -1);
    this.#tidy();
    this.#pump();
  }

  dropChannel(channelIndex: number): void {
    this.drop((pending) => channelOf(pending) === channelIndex);
  }

  async #dial(): Promise<void> {
    const { transport, address, key, tasks, hello } = this.#options;
    try {
      await transport.dial(address, key, tasks.signal, (connection) => {
        const join = frameJoiner();
        this.#connection = connection;
        let isGreeted = false;
        let fault: string | undefined;
        return {
          onMessage: (frame) => {
            const message = join(frame);
            if (message === undefined || fault !== undefined) return;
            if (isGreeted) return this.#hear(decode(reply, message));
            isGreeted = true;
            const { version, isLockedOut, taprootAccount } = decodeGreeting(message);
            fault = versionFault(version, LINK_VERSION) ?? (isLockedOut ? LOCKED_OUT : undefined);
            if (fault !== undefined) this.#lose(fault);
            else if (taprootAccount !== undefined) this.#options.onTaprootAccount?.(taprootAccount);
          },
          onEnd: (reason) => void (fault === undefined && this.#lose(isGreeted ? reason : `${reason}; ${NO_GREETING}`)),
        };
      });
    } catch (error) {
      return this.#lose(messageOf(error).replace(/a tower with this key.*/, "this node's signer"));
    }
    if (tasks.isStopped) return this.stop();
    if (this.#connection === undefined) return;
    this.#connection.send(framesOf(encodeGreeting()));
    this.#tell({ type: 'connected' });
    this.#send([hello()]);
  }

  #lose(problem: string): void {
    const { tasks } = this.#options;
    if (tasks.isStopped) return;
    this.problem = problem;
    this.stop();
    this.#sent = undefined;
    tasks.cancel('answer');
    const retry = (): void => {
      this.#tell({ type: 'retry' });
      void this.#dial();
    };
    tasks.after(this.#retryMs, retry, 'retry');
    this.#retryMs = backoff(this.#retryMs, LONGEST_RETRY_MS);
    this.#tell({ type: 'lost' });
  }

  #pump(): void {
    if (!signerLinkIs(this.state, 'connected') || this.#sent !== undefined) return;
    const isHeartbeat = this.#isHeartbeatDue;
    const due: Pending[] = [];
    let size = 2;
    const held = new Set<number | undefined>();
    for (const pending of this.#queue) {
      if (pending.isHeld === true) held.add(channelOf(pending));
      if (held.has(channelOf(pending)) || (!isHeartbeat && this.refusals.has(channelOf(pending) ?? -1))) continue;
      size += pending.bytes.length;
      if (size > MAX_MESSAGE_BYTES || due.length === MAX_REQUESTS) break;
      due.push(pending);
    }
    if (due.length === 0 && this.state === 'catchingUp') {
      this.#retryMs = FIRST_RETRY_MS;
      this.#tell({ type: 'caughtUp' });
      this.#tidy();
    }
    if (this.#sent !== undefined || (due.length === 0 && !isHeartbeat)) return;
    this.#isHeartbeatDue = false;
    this.#send(due);
  }

  #send(pending: readonly Pending[]): void {
    this.#sent = pending;
    this.#options.tasks.after(ANSWER_TIMEOUT_MS, () => this.#lose('it has stopped answering'), 'answer');
    this.#connection?.send(framesOf(batchOf(pending.map(({ bytes }) => bytes))));
  }

  #hear({ answers, remainingMsat, remainingCoverMsat, approvals, status }: Reply): void {
    this.remainingMsat = remainingMsat;
    this.remainingCoverMsat = remainingCoverMsat;
    this.approvals = approvals;
    this.status = status ?? this.status;
    // A new block may have removed the reason for a refusal.
    if (answers === undefined) this.#isHeartbeatDue ||= this.refusals.size > 0;
    else {
      for (const [position, pending] of (this.#sent ?? []).entries()) this.#take(pending, answers[position]);
      this.#options.tasks.cancel('answer');
      this.#sent = undefined;
      this.#tidy();
    }
    this.#options.onChange();
    this.#pump();
  }

  #take(pending: Pending, answer: Answer | undefined): void {
    if (pending.result !== undefined || answer === undefined || answer.type === 'skipped') return;
    const channelIndex = channelOf(pending);
    if (answer.type === 'done') {
      this.refusals.delete(channelIndex ?? -1);
      this.#settle(pending, answer.result);
      pending.onDone?.(answer.result);
    } else if (pending.onRefused?.(answer) === true || channelIndex === undefined) this.#settle(pending, NO_RESULT);
    else this.refusals.set(channelIndex, answer);
  }

  #settle(pending: Pending, result: Uint8Array): void {
    if (pending.result !== undefined) return;
    pending.result = result;
    pending.isDropped = result === NO_RESULT;
    this.#options.onSettled(pending);
  }

  #tidy(): void {
    this.#queue = this.#queue.filter(({ result }) => result === undefined);
    for (const channelIndex of this.refusals.keys())
      if (!this.#queue.some((pending) => channelOf(pending) === channelIndex)) this.refusals.delete(channelIndex);
    if (this.state === (this.refusals.size > 0 ? 'signing' : 'refusing'))
      this.#tell({ type: this.refusals.size > 0 ? 'refused' : 'accepted' });
  }

  #tell(event: SignerLinkEvent): void {
    this.state = nextSignerLink(this.state, event);
    this.#options.onChange();
  }
}
