import { and, not, or, stateIn } from 'xstate';
import { online, reestablishing, refuse } from '../chart-parts.ts';
import { channelSetup } from '../setup.ts';

/**
 * We reply to the peer's announcement_signatures only if we have not yet sent ours on this connection. Without this
 * limit, each reply would trigger another reply, forever (BOLT 7, "The announcement_signatures Message").
 */
const answerOnce = {
  guard: and(['isNormal', not('hasSaidAnnouncement')]),
  actions: ['keepAnnouncement', 'sendAnnouncement'],
} as const;

/**
 * Handles an announcement_signatures message that is not for the current funding output. If the message is for a
 * pending splice, we store the signatures with that splice. Otherwise we ignore the message.
 */
const otherFunding = { guard: 'announcesOtherFunding', actions: 'deferAnnouncement' } as const;

/**
 * Restarts the announcement once a splice is locked, because the splice gives the channel a new short channel id
 * (BOLT 7, "The announcement_signatures Message").
 */
const spliced = { guard: stateIn({ funding: 'locked' }), target: 'shallow' } as const;

/**
 * True while a splice may be in progress. We delay our announcement_signatures during that time, for two reasons:
 * - Core Lightning fails the channel if an unrelated message arrives during transaction construction.
 * - LDK may switch to the new funding output at any time after our splice_locked. After the switch, LDK fails the
 *   channel if it receives signatures for the old output.
 */
const meetsSplice = or([and(['isQuiescing', 'knowsSplicing']), 'hasLockedSplice', spliced.guard]);

/**
 * Stores the peer's announcement_signatures if the message arrives before we are ready to announce. This can happen
 * because the peer may see the required confirmations before we do (BOLT 7, "The announcement_signatures Message").
 */
const earlySignatures = { announcement_signatures: [otherFunding, { actions: 'keepAnnouncement' }] } as const;

const confirmed = { guard: not('isUnconfirmed'), target: 'shallow' } as const;

export const announcement = channelSetup.createStateConfig({
  description:
    'Is the funding transaction confirmed, and is the channel announced? ' +
    '(BOLT 7, "The announcement_signatures Message")',
  initial: 'shallow',
  // If a reorg removes the funding transaction, the short channel id may change. The announcement signatures commit to
  // that id, so both sides must exchange signatures again (BOLT 7, "The announcement_signatures Message").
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
        'The funding transaction of this zero-conf channel is unconfirmed. The channel is used on trust, under ' +
        'its SCID aliases. ' +
        '(BOLT 2, "The channel_ready Message")',
      always: confirmed,
      on: { ...earlySignatures, fundingMissing: 'missing' },
    },
    missing: {
      description:
        'The funding transaction of this zero-conf channel is not in the mempool, so it may never confirm. The ' +
        'channel accepts no new HTLCs until the transaction reappears. ' +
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
