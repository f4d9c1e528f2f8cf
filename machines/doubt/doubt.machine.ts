import { setup, transition, type StateValueFrom } from 'xstate';
import type { Sat } from '../../protocols/units.ts';

/**
 * We risk broadcasting a possibly revoked commitment only if the HTLCs at stake are worth at least
 * `1 / WORTHWHILE_PART` of the channel's capacity.
 */
export const WORTHWHILE_PART = 10n;
/**
 * If the process crashed but the machine did not reboot, we wait this many blocks before we trust our stored state
 * again. The wait gives peers time to prove that the state is stale.
 */
export const OBJECTION_BLOCKS = 2;

/**
 * What we could lose when our stored state may be stale:
 * - If we do not broadcast our commitment, we lose `stakeSat`.
 * - If we broadcast a commitment that turns out to be revoked, we lose our whole balance. The true balance is unknown,
 *   and can be as high as `capacitySat`.
 */
export interface Stakes {
  readonly stakeSat: Sat;
  readonly capacitySat: Sat;
}

export type DoubtEvent =
  /** The previous process exited uncleanly, but the machine has not rebooted and the database files are unchanged. */
  | { readonly type: 'processCrashed' }
  | { readonly type: 'uncleanStop' | 'evidence' }
  | { readonly type: 'peerAgrees' | 'towerAgrees' | 'ownerConfirms' | 'ownerCloses' | 'settled' }
  /** `OBJECTION_BLOCKS` blocks have passed since the node restarted after a process crash. */
  | { readonly type: 'nobodyObjects' }
  /**
   * One of our own watchtowers lacks this channel state, and we are about to upload the state. After the upload, the
   * watchtower's data will come from our own database. We can then no longer use the watchtower to check whether the
   * database is stale.
   */
  | { readonly type: 'towerLacks' }
  /** The peer has reported its own data loss or sent an error, without proving that our state is stale. */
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

/**
 * Tracks whether a channel's stored state may be stale.
 *
 * The answer depends on local events such as crashes, so we track it outside the channel's main statechart. The main
 * statechart must not depend on local events, since replaying the channel's journal has to produce the same states on
 * any computer.
 */
export const doubtMachine = setup({
  types: { events: {} as DoubtEvent },
  guards: {
    isWorthTheRisk: ({ event }) => event.type === 'broadcast' && WORTHWHILE_PART * event.stakeSat >= event.capacitySat,
  },
}).createMachine({
  id: 'doubt',
  description:
    "Is a channel's stored state up to date? If this node broadcasts a revoked commitment, the peer can claim all " +
    'funds in the channel.',
  initial: 'trusted',
  states: {
    trusted: {
      description:
        'There is no sign that the stored state is stale, so the node broadcasts its commitment whenever it has to.',
      on: { processCrashed: 'crashed', uncleanStop: 'unconfirmed', evidence: 'suspect' },
    },
    crashed: {
      description:
        'Only the process has crashed: the machine has not rebooted, and nobody has written to the files since. A ' +
        'filesystem that was rolled back looks the same, so the peers get two blocks to prove that the state is ' +
        'stale.',
      on: { ...afterCrash, towerAgrees: 'trusted', nobodyObjects: 'trusted', uncleanStop: 'unconfirmed' },
    },
    unconfirmed: {
      description:
        'The state is unverified after an unclean shutdown, which looks the same as a restored snapshot. The node ' +
        "force closes only on request, or for HTLCs worth at least a tenth of the channel's capacity.",
      on: { ...afterCrash, towerAgrees: 'trusted', towerLacks: 'awaitingPeer' },
    },
    awaitingPeer: {
      description:
        'The state is still unverified. The node has sent it to a watchtower since the restart, so watchtowers can no longer verify it.',
      on: afterCrash,
    },
    suspect: {
      description: 'There is evidence that database writes may be missing. The node does not broadcast its commitment.',
      on: ends,
    },
  },
});

export type DoubtState = StateValueFrom<typeof doubtMachine>;
export type Doubt = Exclude<DoubtState, 'trusted'>;

/**
 * At startup, the whole database may be flagged as possibly stale. For each kind of flag, this table gives the event
 * that we then send to every channel's `doubtMachine`.
 */
export const START_EVENTS = {
  crashed: { type: 'processCrashed' },
  unconfirmed: { type: 'uncleanStop' },
  awaitingPeer: { type: 'uncleanStop' },
  suspect: { type: 'evidence' },
} as const satisfies Record<Doubt, DoubtEvent>;

export const nextDoubt = (value: DoubtState, event: DoubtEvent): DoubtState =>
  transition(doubtMachine, doubtMachine.resolveState({ value }), event)[0].value;
