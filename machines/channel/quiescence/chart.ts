import { and, not } from 'xstate';
import { isSigningSplice, online, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

const hangUp = ['hangUpOnQuiescence', 'dropConnection'] as const;
const resumed = { resumed: { target: '#channel.quiescence.active', actions: 'sendHeldRemovals' } } as const;

/**
 * No state takes a second stfu, or an answer to one that was never sent, so the chart's root refuses them. Rows and
 * checkpoints leave this region out while it is `active`: see `storedValue`.
 */
export const quiescence = channelSetup.createStateConfig({
  description: 'May both sides send updates, or do they hold still? (BOLT 2, "Channel Quiescence")',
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
        'This node sends no update: it offers no HTLC, and holds back those that it would fulfill or fail. A splice ' +
        'ends this when it is signed or aborted. Otherwise the connection ends, after a minute at the latest. ' +
        '(BOLT 2, "Channel Quiescence")',
      initial: 'requested',
      exit: 'releaseRemovals',
      always: [
        { guard: and([not(online), not(isSigningSplice)]), target: 'active' },
        { guard: and([not('isNormal'), not(isSigningSplice)]), target: 'active', actions: hangUp },
      ],
      on: {
        removeHtlc: { actions: 'holdRemoval' },
        quiescenceTimedOut: { guard: online, actions: hangUp },
        // The held preimages must be with their HTLCs before the outputs of the commitment are followed.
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
            'The channel is quiescent: both commitments have the same updates. This node may begin what needs that. ' +
            '(BOLT 2, "Channel Quiescence")',
        },
        responder: {
          on: resumed,
          description:
            'The channel is quiescent: both commitments have the same updates. The peer may begin what needs that. ' +
            '(BOLT 2, "Channel Quiescence")',
        },
      },
    },
  },
});
