import { and, not } from 'xstate';
import { isSigningSplice, online, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

const disconnect = ['disconnectOnQuiescence', 'dropConnection'] as const;
const resumed = { resumed: { target: '#channel.quiescence.active', actions: 'sendHeldRemovals' } } as const;

/**
 * The statechart region that tracks quiescence. The region has no transition for a duplicate stfu or an unsolicited
 * stfu reply. Those messages fall through to the root state, which rejects them as unexpected.
 *
 * During normal operation, the region is in the state named `active` and is omitted from the stored channel state (see
 * `storedValue`).
 */
export const quiescence = channelSetup.createStateConfig({
  description: 'May both sides send updates, or is the channel quiescent? (BOLT 2, "Channel Quiescence")',
  initial: 'active',
  states: {
    active: {
      description: 'Nobody has asked for quiescence on this connection. (BOLT 2, "Channel Quiescence")',
      on: {
        quiesce: { guard: and([online, 'isNormal', 'mayQuiesce']), target: 'paused.requested' },
        stfu: [
          { ...refuse, guard: and(['isNormal', 'breaksRule']) },
          { guard: and(['isNormal', 'asksForQuiescence']), target: 'paused.replying' },
        ],
      },
    },
    paused: {
      description:
        'This node sends no updates: it offers no HTLCs, and defers fulfills and fails. Quiescence ends when a ' +
        'splice is signed or aborted. Otherwise this node disconnects, after a minute at the latest. ' +
        '(BOLT 2, "Channel Quiescence")',
      initial: 'requested',
      exit: 'releaseRemovals',
      always: [
        { guard: and([not(online), not(isSigningSplice)]), target: 'active' },
        { guard: and([not('isNormal'), not(isSigningSplice)]), target: 'active', actions: disconnect },
      ],
      on: {
        removeHtlc: { actions: 'holdRemoval' },
        quiescenceTimedOut: { guard: online, actions: disconnect },
        // End quiescence on a unilateral close, so that the exit action `releaseRemovals` runs before on-chain
        // resolution starts. That action applies the fulfills that we deferred during quiescence, and stores each
        // preimage with its HTLC. On-chain resolution needs the stored preimages to claim the HTLCs.
        fundingSpent: { guard: 'isUnilateralClose', target: 'active' },
      },
      states: {
        requested: {
          description:
            'This node wants quiescence. Its own updates have to be irrevocable before it may send stfu. ' +
            '(BOLT 2, "Channel Quiescence")',
          always: {
            guard: and([online, 'isNormal', 'hasNoPendingUpdate', not('awaitsGap')]),
            target: 'sent',
            actions: 'sendStfu',
          },
          on: { stfu: [refuse, { guard: 'asksForQuiescence', target: 'replying' }] },
        },
        sent: {
          description:
            'This node sent stfu, and the peer has to answer. If both have asked at once, the opener of the channel ' +
            'is the initiator. ' +
            '(BOLT 2, "Channel Quiescence")',
          on: {
            stfu: [
              refuse,
              { guard: and(['asksForQuiescence', not('isOpener')]), target: 'responder' },
              { target: 'initiator' },
            ],
          },
        },
        replying: {
          description:
            'The peer sent stfu. This node answers with its own once its updates are irrevocable. ' +
            '(BOLT 2, "Channel Quiescence")',
          always: {
            guard: and([online, 'isNormal', 'hasNoPendingUpdate']),
            target: 'responder',
            actions: 'answerStfu',
          },
        },
        initiator: {
          on: resumed,
          description:
            'The channel is quiescent: both commitments have the same updates. This node may now propose a ' +
            'splice. ' +
            '(BOLT 2, "Channel Quiescence")',
        },
        responder: {
          on: resumed,
          description:
            'The channel is quiescent: both commitments have the same updates. The peer may now propose a splice. ' +
            '(BOLT 2, "Channel Quiescence")',
        },
      },
    },
  },
});
