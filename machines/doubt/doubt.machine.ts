import { setup, transition, type StateValueFrom } from 'xstate';
import type { Sat } from '../../protocols/units.ts';

/** HTLCs are worth the risk of an old commitment if they come to this part of what that can cost. */
export const WORTHWHILE_PART = 10n;
/** After a crash of the process alone, the peers get so many blocks to prove that the files are old all the same. */
export const OBJECTION_BLOCKS = 2;

/**
 * The node loses `stakeSat` unless it broadcasts its commitment. If that is revoked, it loses its true balance. An old
 * state says nothing about that balance, so it can be up to `capacitySat`.
 */
export interface Stakes {
  readonly stakeSat: Sat;
  readonly capacitySat: Sat;
}

export type DoubtEvent =
  /** The last process has ended without a stop, in this boot of the machine and on these very files. */
  | { readonly type: 'processCrashed' }
  | { readonly type: 'uncleanStop' | 'evidence' }
  | { readonly type: 'peerAgrees' | 'towerAgrees' | 'ownerConfirms' | 'ownerCloses' | 'settled' }
  /** `OBJECTION_BLOCKS` have passed. */
  | { readonly type: 'nobodyObjects' }
  /** A tower of the owner does not know this state, and is about to learn it from this node. */
  | { readonly type: 'towerLacks' }
  /** The peer has lost state itself or sent an error, and has shown no later commitment of ours. */
  | { readonly type: 'peerAsksToClose' }
  /** The node wants to broadcast its commitment. */
  | ({ readonly type: 'broadcast' } & Stakes);

const ends = { peerAgrees: 'trusted', ownerConfirms: 'trusted', settled: 'trusted' } as const;
const afterCrash = {
  ...ends,
  peerAsksToClose: 'trusted',
  ownerCloses: 'trusted',
  broadcast: { guard: 'isWorthTheRisk', target: 'trusted' },
  evidence: 'suspect',
} as const;

/** This chart stands beside the channel's, whose journal must replay to the same states on any disk. */
export const doubtMachine = setup({
  types: { events: {} as DoubtEvent },
  guards: {
    isWorthTheRisk: ({ event }) => event.type === 'broadcast' && WORTHWHILE_PART * event.stakeSat >= event.capacitySat,
  },
}).createMachine({
  id: 'doubt',
  description:
    'Is the stored state of a channel its latest one? The peer can take the whole channel for an old commitment.',
  initial: 'trusted',
  states: {
    trusted: {
      description: 'Nothing speaks against the stored state, so the node broadcasts its commitment whenever it has to.',
      on: { processCrashed: 'crashed', uncleanStop: 'unconfirmed', evidence: 'suspect' },
    },
    crashed: {
      description:
        'Only the process has crashed: the machine has not rebooted, and nobody has written to the files since. A ' +
        'filesystem that was rolled back looks the same, so the peers get two blocks to object.',
      on: { ...afterCrash, towerAgrees: 'trusted', nobodyObjects: 'trusted', uncleanStop: 'unconfirmed' },
    },
    unconfirmed: {
      description:
        'The node did not stop in order, and a snapshot of a running node looks the same. It broadcasts its commitment ' +
        "only for its owner, or for HTLCs that are worth a tenth of the channel's capacity.",
      on: { ...afterCrash, towerAgrees: 'trusted', towerLacks: 'awaitingPeer' },
    },
    awaitingPeer: {
      description:
        'The state is still unconfirmed. A tower has learnt it from this node since the stop, so no tower can confirm it.',
      on: afterCrash,
    },
    suspect: {
      description: 'There is evidence that commits may be missing. The node does not broadcast its commitment.',
      on: ends,
    },
  },
});

export type DoubtState = StateValueFrom<typeof doubtMachine>;
export type Doubt = Exclude<DoubtState, 'trusted'>;

/** A start that finds the database in this state tells each channel's chart so. */
export const START_EVENTS = {
  crashed: { type: 'processCrashed' },
  unconfirmed: { type: 'uncleanStop' },
  awaitingPeer: { type: 'uncleanStop' },
  suspect: { type: 'evidence' },
} as const satisfies Record<Doubt, DoubtEvent>;

export const nextDoubt = (value: DoubtState, event: DoubtEvent): DoubtState =>
  transition(doubtMachine, doubtMachine.resolveState({ value }), event)[0].value;
