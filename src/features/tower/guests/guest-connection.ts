import { equals } from 'uint8arrays';
import type { ServerReply, ServerSessionEvent } from '../../../../machines/tower/server-session.machine.ts';
import {
  decodeLndMessage,
  encodeLndMessage,
  LND_CODES,
  requiresUnknownFeature,
  TOWER_FEATURES,
  type LndMessage,
  type LndMessageOf,
} from '../../../../protocols/watchtower/lnd-messages.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import type { ConnectionHandlers, TowerConnection } from '../../../lightning/network/tower-transport.ts';
import type { Caller } from '../door.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { Accounts } from './accounts.ts';
import type { Sessions } from './sessions.ts';

/** The tower disconnects a client that is silent for this long, as lnd's does. */
export const GUEST_SILENCE_MS = 15_000;
/** So many updates of a connection share a commit. The tower reads no more of it until they are on disk. */
export const MAX_PIPELINED = 256;
/** An account notes when it was last heard with this precision, which saves a write for most updates. */
const HEARD_PRECISION_MS = 1_000;

type Request = LndMessageOf<'create_session' | 'state_update' | 'delete_session'>;

/**
 * A connection reads messages in the first three states. When `draining` it still writes and answers those that it has
 * read. When `refused`, one of them has failed, and those behind it are not stored.
 */
type State = 'awaitingInit' | 'awaitingRequest' | 'updating' | 'draining' | 'refused';

export interface GuestConnectionOptions extends Pick<DoorOptions, 'clock' | 'chainHash' | 'writes' | 'logger'> {
  readonly sessions: Sessions;
  readonly accounts: Accounts;
  readonly onEnd: (connection: GuestConnection) => void;
}

/**
 * Serves one connection by lnd's protocol: `init`, and then one request about the session or any number of updates. It
 * replies only when the request is on disk.
 */
export class GuestConnection implements ConnectionHandlers {
  readonly caller: Caller;
  readonly #connection: TowerConnection;
  readonly #options: GuestConnectionOptions;
  #state: State = 'awaitingInit';
  #unanswered = 0;
  #heardAtMs: number;
  #notedAtMs = -Infinity;
  #cancelTimer: () => void = () => {};

  constructor(connection: TowerConnection, caller: Caller, options: GuestConnectionOptions) {
    this.caller = caller;
    this.#connection = connection;
    this.#options = options;
    this.#heardAtMs = options.clock.now();
    this.#watchSilence();
  }

  readonly onMessage = (bytes: Uint8Array): void | Promise<void> => {
    if (this.#state === 'draining' || this.#state === 'refused') return;
    this.#heardAtMs = this.#options.clock.now();
    const message = readable(bytes);
    if (this.#state === 'awaitingInit') return this.#greet(message);
    const isAboutSession = message?.type === 'create_session' || message?.type === 'delete_session';
    if (message?.type === 'state_update' || (isAboutSession && this.#state === 'awaitingRequest'))
      return this.#take(message);
    this.#refuse(message === undefined ? 'it sent an unreadable message' : `it sent an unexpected ${message.type}`);
  };

  readonly onEnd = (): void => {
    if (this.#state !== 'refused') this.#state = 'draining';
    this.#cancelTimer();
    this.#options.onEnd(this);
  };

  close(): void {
    void this.#connection.close();
    this.onEnd();
  }

  /** Whatever comes first gets the tower's `init`. So a client learns which chain and which protocol the address is for. */
  #greet(message: LndMessage | undefined): void {
    const { chainHash } = this.#options;
    this.#connection.send([encodeLndMessage({ type: 'init', features: TOWER_FEATURES, chainHash })]);
    if (message?.type !== 'init') this.#refuse("it does not speak lnd's protocol");
    else if (!equals(message.chainHash, chainHash)) this.#refuse('it follows another chain');
    else if (requiresUnknownFeature(message.features)) this.#refuse('it requires an unknown feature');
    else this.#state = 'awaitingRequest';
  }

  #take(request: Request): void | Promise<void> {
    const isFirst = this.#state === 'awaitingRequest';
    this.#state = request.type === 'state_update' && !request.isComplete ? 'updating' : 'draining';
    this.#unanswered += 1;
    const answered = this.#options.writes
      .write(() => this.#write(request, isFirst))
      .then(
        (reply) => this.#answer(reply),
        // A write that fails ends the whole tower.
        () => this.close(),
      );
    if (this.#unanswered >= MAX_PIPELINED || this.#options.writes.isFull) return answered;
  }

  #write(request: Request, isFirst: boolean): ServerReply | undefined {
    if (this.#state === 'refused') return undefined;
    const { sessions, accounts } = this.#options;
    const { invitation, clientKey } = this.caller;
    if (this.#heardAtMs - this.#notedAtMs >= HEARD_PRECISION_MS)
      accounts.noteHeard(invitation.id, (this.#notedAtMs = this.#heardAtMs));
    const reply = sessions.step(invitation.id, clientKey, this.#eventOf(request, isFirst));
    if (reply?.code !== LND_CODES.ok) this.#state = 'refused';
    return reply;
  }

  #eventOf(request: Request, isFirst: boolean): ServerSessionEvent {
    if (request.type === 'state_update') return { isFirst, ...request };
    if (request.type === 'delete_session') return request;
    return { updatesLeft: this.#options.accounts.updatesLeft(this.caller.invitation.id), ...request };
  }

  #answer(reply: ServerReply | undefined): void {
    this.#unanswered -= 1;
    if (reply !== undefined) this.#connection.send([encodeLndMessage(reply)]);
    if (reply?.code !== LND_CODES.ok || (this.#state === 'draining' && this.#unanswered === 0)) this.close();
  }

  /** Disconnects once all earlier requests have been answered. */
  #refuse(reason: string): void {
    this.#options.logger.debug(
      { invitation: this.caller.invitation.name },
      `the tower disconnects a client: ${reason}`,
    );
    this.#state = 'draining';
    if (this.#unanswered === 0) this.close();
  }

  #watchSilence(): void {
    const { clock } = this.#options;
    const leftMs = Math.min(this.#heardAtMs + GUEST_SILENCE_MS - clock.now(), GUEST_SILENCE_MS);
    if (leftMs > 0) this.#cancelTimer = clock.setTimer(leftMs, () => this.#watchSilence());
    else this.close();
  }
}

function readable(bytes: Uint8Array): LndMessage | undefined {
  try {
    return decodeLndMessage(bytes);
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
