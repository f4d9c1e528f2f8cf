import { setup, type StateValueFrom } from 'xstate';
import { BLOB_BYTES } from '../../protocols/watchtower/lnd-blob.ts';
import {
  isBlobType,
  LND_CODES,
  MIN_SESSION_FEERATE_PER_KW,
  type LndMessageOf,
} from '../../protocols/watchtower/lnd-messages.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';

/**
 * The data that a watchtower stores for one client session in lnd's protocol. The session's encrypted blobs are not
 * included.
 */
export interface ServerSessionData {
  readonly blobType: number;
  readonly feeratePerKw: number;
  readonly maxUpdates: number;
  /** The sequence number of the last update that the tower has stored. */
  readonly lastApplied: number;
  /** The breach hint of the last stored update, truncated by `shortHint`. */
  readonly lastHint: number;
  /** The latest `lastApplied` that the client has echoed back. */
  readonly clientLastApplied: number;
}

export const NO_SESSION: ServerSessionData = {
  blobType: 0,
  feeratePerKw: 0,
  maxUpdates: 0,
  lastApplied: 0,
  lastHint: 0,
  clientLastApplied: 0,
};

type Create = LndMessageOf<'create_session'> & {
  /**
   * The number of updates left in the client's quota. The quota belongs to the tower URI that the client used to
   * connect.
   */
  readonly updatesLeft: number;
};
type Update = LndMessageOf<'state_update'> & {
  /** Whether this is the first update on its connection. */
  readonly isFirst: boolean;
};

export type ServerSessionEvent = Create | Update | LndMessageOf<'delete_session'> | { readonly type: 'lapse' };

export type ServerReply = LndMessageOf<'create_session_reply' | 'state_update_reply' | 'delete_session_reply'>;

/** If a `keepBlob` effect precedes a reply, the blob must be on disk before the reply is sent. */
export type ServerSessionEffect =
  | ServerReply
  | { readonly type: 'keepBlob'; readonly hint: number; readonly blob: Uint8Array };

/**
 * Truncates a breach hint to the 48 bits that the watchtower stores. With 100 million stored blobs, about one
 * commitment in three million matches a hint by chance. Such a false match is harmless, because the blob fails to
 * decrypt.
 */
export const shortHint = (hint: Uint8Array): number => hint.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0);

type Context = ActorContext<ServerSessionData, ServerSessionEffect | Unexpected>;

const { step, always } = stepsOf<ServerSessionData, ServerSessionEffect, ServerSessionEvent>();

/**
 * Returns the reply code for `create_session`. A client may send `create_session` again for a session that has no
 * updates yet. In that case, only the increase in `maxUpdates` counts against the quota.
 */
function createCode(session: ServerSessionData, create: Create): number {
  if (!isBlobType(create.blobType)) return LND_CODES.blobTypeRefused;
  if (create.rewardBase !== 0 || create.rewardRate !== 0) return LND_CODES.rewardRefused;
  if (create.feeratePerKw < MIN_SESSION_FEERATE_PER_KW) return LND_CODES.feerateRefused;
  if (create.maxUpdates === 0) return LND_CODES.maxUpdatesRefused;
  return create.maxUpdates - session.maxUpdates > create.updatesLeft ? LND_CODES.temporaryFailure : LND_CODES.ok;
}

/**
 * Returns the reply code for `state_update`. We run the same checks as lnd, in the same order
 * (`watchtower/wtdb/session_info.go`).
 *
 * We are stricter than lnd if a client repeats its last sequence number, because repeats could be used to bypass the
 * quota. A repeated update must meet two conditions:
 * - It has the same hint as the original update. lnd would accept a different hint and store a different state.
 * - It is the first update on its connection. An honest client repeats an update only if our reply was lost in a
 *   disconnect.
 */
function updateCode(session: ServerSessionData, { sequenceNumber, lastApplied, hint, blob, isFirst }: Update): number {
  if (blob.length !== BLOB_BYTES) return LND_CODES.temporaryFailure;
  if (sequenceNumber <= lastApplied) return LND_CODES.permanentFailure;
  if (lastApplied < session.clientLastApplied) return LND_CODES.clientBehind;
  if (sequenceNumber > session.maxUpdates) return LND_CODES.sessionFull;
  const isRepeated = isFirst && sequenceNumber === session.lastApplied && shortHint(hint) === session.lastHint;
  return isRepeated || sequenceNumber === session.lastApplied + 1 ? LND_CODES.ok : LND_CODES.outOfOrder;
}

const created = (code: number, lastApplied = 0) =>
  ({ type: 'create_session_reply', code, lastApplied, data: new Uint8Array() }) as const;
const updated = (code: number, lastApplied = 0) => ({ type: 'state_update_reply', code, lastApplied }) as const;

const isNext = ({ data }: Context, event: ServerSessionEvent): event is Update =>
  event.type === 'state_update' &&
  event.sequenceNumber === data.lastApplied + 1 &&
  updateCode(data, event) === LND_CODES.ok;

const toFull = { guard: 'fillsSession', target: 'full', actions: 'keepBlob' } as const;
const keptNothing = { actions: 'answerUpdate' } as const;
const ends = { delete_session: { target: 'deleted', actions: 'answerDeleted' }, lapse: 'lapsed' } as const;

export const serverSessionMachine = setup({
  types: { context: {} as Context, events: {} as ServerSessionEvent, input: {} as Context },
  guards: {
    mayGrant: ({ context, event }) =>
      event.type === 'create_session' && createCode(context.data, event) === LND_CODES.ok,
    isNext: ({ context, event }) => isNext(context, event),
    fillsSession: ({ context, event }) => isNext(context, event) && event.sequenceNumber === context.data.maxUpdates,
  },
  actions: {
    grant: step('create_session', (_, { blobType, feeratePerKw, maxUpdates }) => ({
      data: { blobType, feeratePerKw, maxUpdates },
      effects: [created(LND_CODES.ok)],
    })),
    refuseSession: step('create_session', (data, event) => ({ effects: [created(createCode(data, event))] })),
    answerExists: always(({ lastApplied }) => ({ effects: [created(LND_CODES.sessionExists, lastApplied)] })),
    keepBlob: step('state_update', (_, { sequenceNumber, lastApplied, hint, blob }) => ({
      data: { lastApplied: sequenceNumber, lastHint: shortHint(hint), clientLastApplied: lastApplied },
      effects: [{ type: 'keepBlob', hint: shortHint(hint), blob }, updated(LND_CODES.ok, sequenceNumber)],
    })),
    answerUpdate: step('state_update', (data, event) => {
      const code = updateCode(data, event);
      return { effects: [updated(code, code === LND_CODES.ok ? data.lastApplied : 0)] };
    }),
    refuseUpdate: always(() => ({ effects: [updated(LND_CODES.permanentFailure)] })),
    answerDeleted: always(() => ({ effects: [{ type: 'delete_session_reply', code: LND_CODES.ok }] })),
    answerNotFound: always(() => ({ effects: [{ type: 'delete_session_reply', code: LND_CODES.sessionNotFound }] })),
  },
}).createMachine({
  id: 'guestSession',
  description:
    "A session of lnd's watchtower protocol, as the tower sees it: room for a fixed number of a client's states, " +
    'at one feerate.',
  context: ({ input }) => input,
  initial: 'unknown',
  states: {
    unknown: {
      description: "The tower has no session for the client's key. It grants one if the tower URI has enough quota.",
      on: {
        create_session: [{ guard: 'mayGrant', target: 'granted', actions: 'grant' }, { actions: 'refuseSession' }],
        state_update: { actions: 'refuseUpdate' },
        delete_session: { actions: 'answerNotFound' },
      },
    },
    granted: {
      description:
        'The session is counted against the quota, and has no blob yet. The client may still change its terms.',
      on: {
        create_session: [{ guard: 'mayGrant', actions: 'grant' }, { actions: 'refuseSession' }],
        state_update: [toFull, { guard: 'isNext', target: 'used', actions: 'keepBlob' }, keptNothing],
        ...ends,
      },
    },
    used: {
      description: 'The tower accepts updates in order, even if the tower URI has expired or has no quota left.',
      on: {
        create_session: { actions: 'answerExists' },
        state_update: [toFull, { guard: 'isNext', actions: 'keepBlob' }, keptNothing],
        ...ends,
      },
    },
    full: {
      description: 'The session has all of its blobs. The tower keeps them however long the client is silent.',
      on: { create_session: { actions: 'answerExists' }, state_update: keptNothing, ...ends },
    },
    deleted: { description: 'The client no longer needs the blobs. Their storage is released.', type: 'final' },
    lapsed: {
      description:
        'The tower URI has expired, and a grace period of 2,016 blocks has passed. The tower deletes the blobs.',
      type: 'final',
    },
  },
});

export type ServerSessionState = StateValueFrom<typeof serverSessionMachine>;

/** Applies one event to a session. */
export const stepServerSession = (
  state: ServerSessionState,
  data: ServerSessionData,
  event: ServerSessionEvent,
): Stepped<ServerSessionState, ServerSessionData, ServerSessionEffect> =>
  stepOnce(serverSessionMachine, state, data, event);
