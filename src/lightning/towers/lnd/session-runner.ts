import { createActor, waitFor, type Actor } from 'xstate';
import {
  clientSessionMachine,
  type Backlog,
  type ClientSessionEffect,
  type ClientSessionEvent,
} from '../../../../machines/tower/client-session.machine.ts';
import { signedKit } from '../../../../machines/tower/revoked-state.ts';
import { randomSecretKey } from '../../../../protocols/crypto/secret-key.ts';
import { breachHint, encryptKit, NONCE_BYTES } from '../../../../protocols/watchtower/lnd-blob.ts';
import { LND_CODES, type LndMessage } from '../../../../protocols/watchtower/lnd-messages.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import { messageOf } from '../../network/errors.ts';
import type { LndOptions } from './lnd-options.ts';
import { appliedOf, createSession, outOfTurn, refusalText, SessionConnection } from './session-connection.ts';
import { SESSION_UPDATES, type Session } from './session-store.ts';
import type { QueuedState } from './state-store.ts';

/** The maximum number of penalties signed in one batch. The next batch waits for the tower's acknowledgments. */
export const BATCH_SIZE = 32;

/**
 * Uploads revoked states to one tower at one feerate. It runs `clientSessionMachine` and performs that statechart's
 * effects.
 */
export class SessionRunner {
  readonly feeratePerKw: number;
  /** The time of the tower's last valid response. */
  respondedAtMs: number | undefined;
  readonly #options: LndOptions;
  readonly #actor: Actor<typeof clientSessionMachine>;
  readonly #effects: ClientSessionEffect[] = [];
  #session: Session | undefined;
  /**
   * The id of the session that was already open at startup. If we started from a stale database, the tower may have
   * more updates in this session than we have recorded.
   */
  readonly #inheritedId: number | undefined;
  #connection: SessionConnection | undefined;
  /** How many updates of the current batch the tower has acknowledged so far. */
  #answered = 0;
  #cancelTimer: () => void = () => {};

  constructor(options: LndOptions, feeratePerKw: number, isStanding: boolean) {
    this.#options = options;
    this.feeratePerKw = feeratePerKw;
    this.#session = options.sessions.open(feeratePerKw);
    this.#inheritedId = this.#session?.id;
    const emit = (effect: ClientSessionEffect): void => void this.#effects.push(effect);
    this.#actor = createActor(clientSessionMachine, { input: { emit, isStanding } }).start();
  }

  get trouble(): { readonly problem: string; readonly isRefused: boolean } | undefined {
    const { problem, isRefused } = this.#actor.getSnapshot().context;
    return problem === undefined ? undefined : { problem, isRefused };
  }

  /** The session that receives the next updates. */
  get session(): Session | undefined {
    return this.#session;
  }

  /** Returns the oldest states that the tower lacks. */
  waiting(limit: number): QueuedState[] {
    const { states, sessions } = this.#options;
    return states.next(this.feeratePerKw, sessions.cursor(this.feeratePerKw), limit);
  }

  /** Whether more than one batch of revoked states is waiting to be uploaded. */
  get isBehind(): boolean {
    const { states, sessions } = this.#options;
    return states.exceeds(this.feeratePerKw, sessions.cursor(this.feeratePerKw), BATCH_SIZE);
  }

  lacks({ index }: LiveChannel): boolean {
    const { states, sessions } = this.#options;
    return states.hasOfChannel(index, this.feeratePerKw, sessions.cursor(this.feeratePerKw));
  }

  /** Must be called whenever this tower's upload queue may have changed. */
  changed(): void {
    const event = { type: 'changed' } as const;
    if (this.#actor.getSnapshot().can(event) && this.waiting(1).length > 0) this.#send(event);
    else this.#noteIfEmptied();
  }

  /**
   * Contacts the tower, and resolves once the tower sends a valid response or the attempt fails. Returns immediately if
   * this runner has no session and does not need one.
   */
  async reach(): Promise<void> {
    const { context } = this.#actor.getSnapshot();
    if (!context.isStanding && this.#session === undefined && this.waiting(1).length === 0) return;
    this.#send({ type: 'hurry' });
    await waitFor(this.#actor, (now) => now.context.successes > context.successes || !now.hasTag('waiting'));
  }

  /** Resolves when the tower has acknowledged all states, or sending has failed. */
  async drain(): Promise<void> {
    if (this.waiting(1).length > 0) await waitFor(this.#actor, (snapshot) => !snapshot.hasTag('waiting'));
  }

  stop(): void {
    this.#actor.send({ type: 'stop' });
    this.#cancelTimer();
    this.#disconnect();
  }

  #send(event: ClientSessionEvent): void {
    this.#step(event);
    this.#noteIfEmptied();
  }

  #noteIfEmptied(): void {
    const event = { type: 'emptied' } as const;
    if (!this.#actor.getSnapshot().can(event) || this.waiting(1).length > 0) return;
    const session = this.#session;
    if (session === undefined || session.applied === 0 || this.#hasEnded(session)) this.#step(event);
  }

  #step(event: ClientSessionEvent): void {
    this.#actor.send(event);
    this.#guarded(() => {
      for (let effect = this.#effects.shift(); effect !== undefined; effect = this.#effects.shift())
        this.#perform(effect);
    });
    if (event.type !== 'changed') this.#options.onStatus();
  }

  /**
   * Runs `work`, and treats any error as a lost connection. The next connection attempt resumes the session from its
   * stored state. If we did not catch errors here, a failed database write in a timer callback would crash the node.
   */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#options.logger.warn({ err: error }, `states could not be sent to the tower ${this.#options.tower.name}`);
      this.#effects.length = 0;
      this.#step({ type: 'lost', problem: `this node could not send to it: ${messageOf(error)}` });
    }
  }

  #perform(effect: ClientSessionEffect): void {
    switch (effect.type) {
      case 'setTimer':
        this.#cancelTimer();
        this.#cancelTimer = this.#options.clock.setTimer(effect.delayMs, () => this.#send({ type: 'timer' }));
        return;
      case 'hangUp':
        return this.#disconnect();
      case 'ask':
        return this.#ask();
      case 'sendPortion':
        return this.#sendPortion(this.#opened());
      case 'closeSession':
        if (this.#session !== undefined) this.#options.sessions.close(this.#session);
        this.#session = undefined;
    }
  }

  #opened(): Session {
    const { sessions, randomBytes } = this.#options;
    return (this.#session ??= sessions.add(this.feeratePerKw, randomSecretKey(randomBytes)));
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  #connect(onReply: (session: Session, reply: LndMessage) => void): SessionConnection {
    return (this.#connection ??= new SessionConnection(this.#options, this.#opened(), {
      onReply: (reply) => this.#guarded(() => onReply(this.#opened(), reply)),
      onFailure: (failure) => this.#send(failure),
    }));
  }

  #ask(): void {
    this.#connect((session, reply) => this.#compare(session, reply)).send([createSession(this.#opened())]);
  }

  #compare(session: Session, reply: LndMessage): void {
    const { sessions, clock, onLoss } = this.#options;
    // The tower closes the connection after it replies to `create_session`, so close our end too.
    this.#disconnect();
    const applied = appliedOf(reply);
    if (typeof applied !== 'number') return this.#send(applied);
    const sent = session.applied + session.pendingIds.length;
    if (applied < session.applied) {
      sessions.noteLoss(session, applied);
      this.#send({
        type: 'disagreed',
        problem: `it has ${applied} updates of a session, but had acknowledged ${session.applied}`,
      });
      return onLoss();
    }
    if (applied > sent) {
      if (session.id === this.#inheritedId) sessions.noteAhead(session, applied);
      return this.#send({
        type: 'disagreed',
        problem: `it has ${applied} updates of a session, but this node sent ${sent}`,
      });
    }
    this.#session = sessions.confirm(session, applied);
    this.respondedAtMs = clock.now();
    this.#send({ type: 'agreed', hasAdvanced: applied > session.applied, ...this.#outlook(this.#session) });
  }

  #sendPortion(session: Session): void {
    const { sessions, channels } = this.#options;
    const states = this.waiting(Math.min(BATCH_SIZE, SESSION_UPDATES - session.applied));
    // End the batch before the first state that belongs to a closed channel. That channel's states are about to be
    // deleted from the queue.
    const ended = states.findIndex(({ channelIndex }) => channels.get(channelIndex) === undefined);
    const portion = ended === -1 ? states : states.slice(0, ended);
    if (portion.length === 0)
      return this.#send({ type: 'confirmed', backlog: states.length === 0 ? 'none' : 'short', isOver: false });
    const updates = portion.flatMap((state, position) => {
      const channel = channels.get(state.channelIndex);
      return channel === undefined ? [] : this.#update(channel, state, session, position);
    });
    this.#session = sessions.number(session, portion);
    this.#answered = 0;
    this.#connect((current, reply) => this.#count(current, reply)).send(updates);
  }

  #update(channel: LiveChannel, state: QueuedState, { applied }: Session, position: number): LndMessage {
    const { penaltyScript, randomBytes } = this.#options;
    const kit = signedKit(channel.data, state, penaltyScript(channel, state.amountSat), (sighash, secret) =>
      channel.keys.channel.signRevokedOutput(sighash, secret),
    );
    return {
      type: 'state_update',
      sequenceNumber: applied + 1 + position,
      lastApplied: applied,
      isComplete: false,
      hint: breachHint(state.txid),
      blob: encryptKit(kit, state.txid, randomBytes(NONCE_BYTES)),
    };
  }

  #count(session: Session, reply: LndMessage): void {
    if (reply.type !== 'state_update_reply' || session.pendingIds.length === 0) return this.#send(outOfTurn(reply));
    const number = session.applied + ++this.#answered;
    if (reply.code !== LND_CODES.ok) return this.#send({ type: 'rejected', problem: refusalText(reply.code) });
    if (reply.lastApplied !== number)
      return this.#send({ type: 'rejected', problem: `it confirms update ${reply.lastApplied} instead of ${number}` });
    if (this.#answered < session.pendingIds.length) return;
    this.#session = this.#options.sessions.confirm(session, number);
    this.respondedAtMs = this.#options.clock.now();
    this.#send({ type: 'confirmed', ...this.#outlook(this.#session) });
  }

  #outlook(session: Session): { readonly backlog: Backlog; readonly isOver: boolean } {
    const { length } = this.waiting(BATCH_SIZE);
    return {
      backlog: length === 0 ? 'none' : length < BATCH_SIZE ? 'short' : 'long',
      isOver: session.applied >= SESSION_UPDATES || this.#hasEnded(session),
    };
  }

  #hasEnded(session: Session): boolean {
    const { sessions, channels } = this.#options;
    return session.applied > 0 && sessions.channelsOf(session).every((index) => channels.get(index) === undefined);
  }
}
