import { setup, transition, type StateValueFrom } from 'xstate';
import type { Sat } from '../../protocols/units.ts';

/** HTLCs are worth the risk of an old commitment if they come to this part of our balance. */
export const WORTHWHILE_PART = 10n;

export type DoubtEvent =
  | { readonly type: 'uncleanStop' | 'evidence' }
  | { readonly type: 'peerAgrees' | 'towerAgrees' | 'ownerConfirms' | 'ownerCloses' | 'settled' }
  /** A tower of the owner does not know this state, and is about to learn it from this node. */
  | { readonly type: 'towerLacks' }
  /** The peer has lost state itself or sent an error, and has shown no later commitment of ours. */
  | { readonly type: 'peerAsksToClose' }
  /** The node wants to broadcast its commitment. It loses `stakeSat` if it does not, and `balanceSat` if that is revoked. */
  | { readonly type: 'broadcast'; readonly stakeSat: Sat; readonly balanceSat: Sat };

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
    isWorthTheRisk: ({ event }) => event.type === 'broadcast' && WORTHWHILE_PART * event.stakeSat >= event.balanceSat,
  },
}).createMachine({
  id: 'doubt',
  description:
    'Is the stored state of a channel its latest one? The peer can take the whole channel for an old commitment.',
  initial: 'trusted',
  states: {
    trusted: {
      description: 'Nothing speaks against the stored state, so the node broadcasts its commitment whenever it has to.',
      on: { uncleanStop: 'unconfirmed', evidence: 'suspect' },
    },
    unconfirmed: {
      description:
        'The node did not stop in order, and a snapshot of a running node looks the same. It broadcasts its commitment ' +
        'only for its owner, or for HTLCs that are worth a tenth of its balance.',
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

export const nextDoubt = (value: DoubtState, event: DoubtEvent): DoubtState =>
  transition(doubtMachine, doubtMachine.resolveState({ value }), event)[0].value;
