import { setup, type StateValueFrom } from 'xstate';
import { BLOB_BYTES } from '../../protocols/watchtower/lnd-blob.ts';
import {
  isBlobType,
  LND_CODES,
  MIN_SESSION_FEERATE_PER_KW,
  type LndMessageOf,
} from '../../protocols/watchtower/lnd-messages.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';

/** A tower keeps this of a session of lnd's protocol, beside its blobs. */
export interface GuestSessionData {
  readonly blobType: number;
  readonly feeratePerKw: number;
  readonly maxUpdates: number;
  /** The number of the last update that the tower has stored. */
  readonly lastApplied: number;
  /** The hint of that update, as `shortHint` gives it. */
  readonly lastHint: number;
  /** The client has confirmed that it knows of this many stored updates. */
  readonly clientLastApplied: number;
}

export const NO_SESSION: GuestSessionData = {
  blobType: 0,
  feeratePerKw: 0,
  maxUpdates: 0,
  lastApplied: 0,
  lastHint: 0,
  clientLastApplied: 0,
};

type Create = LndMessageOf<'create_session'> & {
  /** The invitation can grant this many updates beyond those that it has granted. */
  readonly updatesLeft: number;
};
type Update = LndMessageOf<'state_update'> & {
  /** No other update has come before this one on its connection. */
  readonly isFirst: boolean;
};

export type GuestSessionEvent = Create | Update | LndMessageOf<'delete_session'> | { readonly type: 'lapse' };

export type GuestReply = LndMessageOf<'create_session_reply' | 'state_update_reply' | 'delete_session_reply'>;

/** A reply leaves only when the blob before it is on disk. */
export type GuestSessionEffect =
  | GuestReply
  | { readonly type: 'keepBlob'; readonly hint: number; readonly blob: Uint8Array };

/**
 * Returns the first 48 bits of a hint, which are all that a tower keeps. Among 100 million blobs one commitment in three
 * million finds a wrong one, and that blob does not decrypt.
 */
export const shortHint = (hint: Uint8Array): number => hint.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0);

type Context = ActorContext<GuestSessionData, GuestSessionEffect | Unexpected>;

const { step, always } = stepsOf<GuestSessionData, GuestSessionEffect, GuestSessionEvent>();

/** An unused session that is created again has been counted already, so only what it asks beyond that needs quota. */
function createCode(session: GuestSessionData, create: Create): number {
  if (!isBlobType(create.blobType)) return LND_CODES.blobTypeRefused;
  if (create.rewardBase !== 0 || create.rewardRate !== 0) return LND_CODES.rewardRefused;
  if (create.feeratePerKw < MIN_SESSION_FEERATE_PER_KW) return LND_CODES.feerateRefused;
  if (create.maxUpdates === 0) return LND_CODES.maxUpdatesRefused;
  return create.maxUpdates - session.maxUpdates > create.updatesLeft ? LND_CODES.temporaryFailure : LND_CODES.ok;
}

/**
 * The checks and their order are lnd's (`watchtower/wtdb/session_info.go`). Only the repetition of the last update is
 * stricter: lnd stores another state under the same number, which would make a quota worthless. And
 * a reply is lost only with its connection, so a repetition later in a connection is just work that no quota counts.
 */
function updateCode(session: GuestSessionData, { sequenceNumber, lastApplied, hint, blob, isFirst }: Update): number {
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

const isNext = ({ data }: Context, event: GuestSessionEvent): event is Update =>
  event.type === 'state_update' &&
  event.sequenceNumber === data.lastApplied + 1 &&
  updateCode(data, event) === LND_CODES.ok;

const toFull = { guard: 'fillsSession', target: 'full', actions: 'keepBlob' } as const;
const keptNothing = { actions: 'answerUpdate' } as const;
const ends = { delete_session: { target: 'deleted', actions: 'answerDeleted' }, lapse: 'lapsed' } as const;

export const guestSessionMachine = setup({
  types: { context: {} as Context, events: {} as GuestSessionEvent, input: {} as Context },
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
  description: "A session of lnd's protocol as the tower sees it: room for so many states of a guest, at one feerate.",
  context: ({ input }) => input,
  initial: 'unknown',
  states: {
    unknown: {
      description: "The tower has no session of the client's key. It grants one if the invitation has the quota.",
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
      description:
        'The tower takes the updates in order, also when the quota or the days of the invitation are used up.',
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
    deleted: { description: 'The client needs the blobs no more. Their room is free again.', type: 'final' },
    lapsed: {
      description: 'The days of the invitation and a grace of 2,016 blocks are over. The tower deletes the blobs.',
      type: 'final',
    },
  },
});

export type GuestSessionState = StateValueFrom<typeof guestSessionMachine>;

/** Takes a session through one event of its chart. */
export const stepGuestSession = (
  state: GuestSessionState,
  data: GuestSessionData,
  event: GuestSessionEvent,
): Stepped<GuestSessionState, GuestSessionData, GuestSessionEffect> =>
  stepOnce(guestSessionMachine, state, data, event);
