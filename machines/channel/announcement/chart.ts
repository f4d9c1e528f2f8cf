import { and, not, or, stateIn } from 'xstate';
import { online, reestablishing, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * This node answers announcement_signatures with its own, but only once on each connection. Two nodes that both have
 * the signatures would otherwise answer each other without end (BOLT 7, "The announcement_signatures Message").
 */
const answerOnce = {
  guard: and(['isNormal', not('hasSaidAnnouncement')]),
  actions: ['keepAnnouncement', 'sendAnnouncement'],
} as const;

/** Signatures for another funding than the locked one are kept for their splice, or ignored. */
const otherFunding = { guard: 'announcesOtherFunding', actions: 'deferAnnouncement' } as const;

/** Each splice has a short channel id and an announcement of its own (BOLT 7, "The announcement_signatures Message"). */
const spliced = { guard: stateIn({ funding: 'locked' }), target: 'shallow' } as const;

/**
 * Our signatures wait during a splice. Core Lightning fails the channel for any other message while the transaction is
 * built, and LDK for the signatures of a funding that it has replaced, as it may at any time after our lock.
 */
const meetsSplice = or([and(['isPaused', 'knowsSplicing']), 'hasLockedSplice', spliced.guard]);

/** The peer may see the confirmations before this node does (BOLT 7, "The announcement_signatures Message"). */
const earlySignatures = { announcement_signatures: [otherFunding, { actions: 'keepAnnouncement' }] } as const;

const confirmed = { guard: not('isUnconfirmed'), target: 'shallow' } as const;

export const announcement = channelSetup.createStateConfig({
  description: 'Does the chain know the channel, and does the network? (BOLT 7, "The announcement_signatures Message")',
  initial: 'shallow',
  // A reorg removed the funding transaction. The signatures name its place in the chain, so they are exchanged anew
  // (BOLT 7, "The announcement_signatures Message").
  on: { fundingDepth: { guard: 'isUnfunded', target: '.shallow', actions: 'forgetAnnouncement' } },
  states: {
    shallow: {
      description:
        'The channel is private, or it is not ready to be announced: that takes six confirmations. ' +
        '(BOLT 7, "The announcement_signatures Message")',
      always: [
        { guard: and(['isZeroConf', 'isUnconfirmed']), target: 'trusted' },
        {
          guard: and(['isAnnounced', 'mayAnnounce', 'isNormal', online, not(meetsSplice)]),
          target: 'exchanging',
          actions: ['forgetBadAnnouncement', 'sendAnnouncement'],
        },
      ],
      on: earlySignatures,
    },
    trusted: {
      description:
        'No block holds the funding of this zero-conf channel. The channel is used on trust, and goes by its aliases. ' +
        '(BOLT 2, "The channel_ready Message")',
      always: confirmed,
      on: { ...earlySignatures, fundingMissing: 'missing' },
    },
    missing: {
      description:
        'The mempool lacks the funding of this zero-conf channel, so it may never confirm. The channel takes no new ' +
        'HTLCs until the funding is back. ' +
        '(BOLT 2, "The channel_ready Message")',
      always: confirmed,
      on: { ...earlySignatures, fundingSeen: 'trusted' },
    },
    exchanging: {
      description:
        'This node sent announcement_signatures. It repeats them on each new connection until the peer has sent its ' +
        'own. ' +
        '(BOLT 7, "The announcement_signatures Message")',
      on: {
        reestablished: { guard: 'isNormal', actions: 'sendAnnouncement' },
        announcement_signatures: [otherFunding, refuse, answerOnce, { actions: 'keepAnnouncement' }],
      },
      always: [spliced, { guard: 'hasTheirSignatures', target: 'announced', actions: 'announce' }],
    },
    announced: {
      description:
        'Both sides signed the announcement. A peer that lost the signatures gets them again. ' +
        '(BOLT 7, "The channel_announcement Message")',
      always: spliced,
      on: {
        announcement_signatures: [otherFunding, refuse, answerOnce, {}],
        channel_reestablish: {
          guard: and([reestablishing, 'isNormal', 'asksForAnnouncement']),
          actions: 'sendAnnouncement',
        },
      },
    },
  },
});
