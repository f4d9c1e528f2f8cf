import { ANSWER_MS } from '../../../../machines/tower/tower-link.machine.ts';
import { LND_CODES, type LndMessage } from '../../../../protocols/watchtower/lnd-messages.ts';
import type { LndOptions } from './lnd-options.ts';
import { appliedOf, createSession, outOfTurn, SessionConnection, type Failure } from './session-connection.ts';
import type { Session } from './session-store.ts';

/**
 * The delay between requests. Every request needs a new connection, and towers limit how often one host may connect.
 */
const PAUSE_MS = 200;
/**
 * The maximum number of closed sessions that we query in one check of the tower. Successive checks rotate through the
 * sessions.
 */
const CHECKED_SESSIONS = 16;
/** The batch size for deleting sessions. */
const DELETED_AT_ONCE = 100;

/** The result of querying a batch of sessions. */
interface QueryResult {
  readonly sessions: readonly Session[];
  /** Set if the tower has lost one of the sessions and has refused to create that session again. */
  readonly refusal: string | undefined;
}

/**
 * Checks and deletes closed tower sessions. A session is closed once we no longer send updates to it. Checks and
 * deletions run one at a time, because a tower allows only one connection per session.
 */
export class ClosedSessions {
  readonly #options: LndOptions;
  #tasks: Promise<unknown> = Promise.resolve();
  #isQueryingUnverified = false;
  #abort: ((failure: Failure) => void) | undefined;
  /** Set by `stop`. From then on, every task returns this failure. */
  #stopped: Failure | undefined;

  constructor(options: LndOptions) {
    this.#options = options;
  }

  /** Queries the least recently checked sessions. Returns the result, or the reason why the query failed. */
  check(): Promise<QueryResult | Failure> {
    return this.#inOrder(() => this.#ask(this.#options.sessions.toCheck(CHECKED_SESSIONS)));
  }

  /**
   * Asks the tower whether it still has the closed sessions that are marked as unverified. We set this mark when we
   * find that the tower has lost a session, because the tower may have lost other sessions too. Gives up if the tower
   * does not respond.
   */
  checkUnverified(): void {
    if (this.#isQueryingUnverified) return;
    this.#isQueryingUnverified = true;
    void this.#queryUnverified().finally(() => (this.#isQueryingUnverified = false));
  }

  /** Deletes the sessions whose channels are all closed. Returns the failure, if any. */
  deleteEnded(): Promise<Failure | undefined> {
    const { sessions, channels } = this.#options;
    const live = (): number[] => [...channels.all()].map(({ index }) => index);
    return this.#inOrder(() => this.#delete(() => sessions.without(live(), DELETED_AT_ONCE)));
  }

  /** Deletes all sessions. The caller must first stop sending updates. Returns the failure, if any. */
  deleteAll(): Promise<Failure | undefined> {
    const { sessions, channels, database } = this.#options;
    return this.#inOrder(() => {
      // Mark the channels as unprotected before deleting anything. If we crash partway through, the tower will still be
      // configured after the restart, and we must not assume that it has all of our states.
      const exposed = [...channels.all()].filter(({ data }) => data.remoteRevocations > 0);
      database.transaction(() => sessions.noteGaps(exposed.map(({ index }) => index)));
      return this.#delete(() => sessions.all(DELETED_AT_ONCE));
    });
  }

  /**
   * Aborts all pending checks and deletions, giving `problem` as the failure reason. Once the promise resolves, none of
   * them will write to the database.
   */
  async stop(problem: string): Promise<void> {
    this.#stopped ??= { type: 'lost', problem };
    this.#abort?.(this.#stopped);
    await this.#tasks;
  }

  /**
   * Asks the tower whether it still has the sessions that are marked as unverified. We ask in batches, and queue each
   * batch as a separate task. That way, a request to check or remove the tower does not have to wait for all batches.
   */
  async #queryUnverified(): Promise<void> {
    for (;;) {
      const answers = await this.#inOrder(() => this.#ask(this.#options.sessions.unverified(CHECKED_SESSIONS)));
      if ('problem' in answers || answers.sessions.length === 0) return;
      // A query is a `create_session` message, so querying a lost session makes the tower create a new, empty session.
      // Delete these empty sessions, because they count against our quota.
      await this.deleteEnded();
    }
  }

  async #ask(asked: readonly Session[]): Promise<QueryResult | Failure> {
    const { sessions, clock, onLoss } = this.#options;
    let refusal: string | undefined;
    for (const session of asked) {
      // Record the attempt before sending the query. Recording it moves this session to the back of the queue.
      // Otherwise a session whose query always fails would stay at the front and block the other sessions.
      sessions.noteAsked(session, clock.now());
      const reply = await this.#request(session, createSession(session), (message) =>
        message.type === 'create_session_reply' ? message : outOfTurn(message),
      );
      if ('problem' in reply) return reply;
      // If the tower refuses our query, treat the session as having 0 updates. The query is a `create_session` message,
      // and a tower checks its quota and the session parameters only if the session is new to it. A refusal therefore
      // means that the tower has lost this session.
      const answer = appliedOf(reply);
      const applied = typeof answer === 'number' ? answer : 0;
      if (applied < session.applied) sessions.noteLoss(session, applied);
      if (typeof answer === 'number') sessions.noteAnswered(session);
      else {
        refusal = `it has lost a session, and ${answer.problem}`;
        sessions.remove(session);
      }
      if (applied < session.applied) onLoss();
    }
    return { sessions: asked, refusal };
  }

  async #delete(next: () => readonly Session[]): Promise<Failure | undefined> {
    for (let some = next(); some.length > 0; some = next()) {
      for (const session of some) {
        const failure = await this.#request(session, { type: 'delete_session' }, deletionFailure);
        if (failure !== undefined) return failure;
        this.#options.sessions.remove(session);
      }
    }
    return undefined;
  }

  #inOrder<T>(task: () => Promise<T>): Promise<T | Failure> {
    const done = this.#tasks
      .then<T | Failure>(() => this.#stopped ?? task())
      .catch((error: unknown): Failure => {
        this.#options.logger.warn(
          { err: error },
          `a session at the tower ${this.#options.tower.name} could not be stored`,
        );
        return { type: 'lost', problem: "this node could not write the tower's response to the database" };
      });
    this.#tasks = done;
    return done;
  }

  #request<T>(session: Session, message: LndMessage, read: (reply: LndMessage) => T): Promise<T | Failure> {
    if (this.#stopped !== undefined) return Promise.resolve(this.#stopped);
    const { clock } = this.#options;
    return new Promise((resolve) => {
      let connection: SessionConnection | undefined;
      const end = (outcome: T | Failure): void => {
        cancelTimer();
        connection?.close();
        resolve(outcome);
      };
      let cancelTimer = clock.setTimer(PAUSE_MS, () => {
        const problem = `it has not answered within ${ANSWER_MS / 1_000} s`;
        cancelTimer = clock.setTimer(ANSWER_MS, () => end({ type: 'lost', problem }));
        connection = new SessionConnection(this.#options, session, {
          onReply: (reply) => end(read(reply)),
          onFailure: end,
        });
        connection.send([message]);
      });
      this.#abort = end;
    });
  }
}

/**
 * Interprets the reply to `delete_session`. If the tower's code is `temporaryFailure`, returns a failure, since the
 * request is worth retrying. For any other code, including "session not found", we consider the session deleted.
 */
function deletionFailure(reply: LndMessage): Failure | undefined {
  if (reply.type !== 'delete_session_reply') return outOfTurn(reply);
  if (reply.code !== LND_CODES.temporaryFailure) return undefined;
  return { type: 'refused', problem: 'it cannot delete a session now' };
}
