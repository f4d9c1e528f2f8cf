import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isBeforeClose } from '../../../../machines/channel/lifecycle.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { TurnDiscardedError } from '../../../common/runtime/dispatcher.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { requireHtlcLimits } from '../../../lightning/policies/htlc-limits.ts';
import { policyChanges, type PolicyChoice } from '../../../lightning/policies/policy-choice.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { sliced } from '../../long-lists.ts';
import { closeChannel } from '../closing/close-api.ts';
import { EndingSearch } from '../closing/ending-entries.ts';
import { hasBegunToEnd } from '../closing/why.ts';
import { defined } from '../payments/payment-views.ts';
import { findChannel, findCurrentChannel, findLiveChannel } from '../refs/find-channel.ts';
import { listChannels } from './channel-list.ts';
import { detailOf, localPolicy } from './channel-views.ts';
import { entryView } from './part-views.ts';

const JOURNAL_TAIL = 10;
const JOURNAL_PAGE = 100;
/** Each new policy is written to disk and signed for gossip. */
const POLICIES_PER_TURN = 10;

type Methods = Pick<NodeApi, 'channels' | 'channel' | 'journal' | 'setpolicy' | 'close'>;

/** A discarded turn says that nothing was done, although the turns before it have changed channels. */
function withProgress(error: unknown, numChanged: number, numChosen: number): unknown {
  if (numChanged === 0 || !(error instanceof RunnelError)) return error;
  const { message } = error instanceof TurnDiscardedError && error.cause instanceof Error ? error.cause : error;
  const progress = `only ${numChanged} of ${numChosen} channels have the new policy`;
  return new RunnelError(error.code, `${progress}: ${message}. Repeat the call to change the others`);
}

/** The API's methods for channels. */
export function channelsApi(node: ApiNode): Methods {
  const endings = new EndingSearch();

  return {
    channels: (input) => sliced(listChannels(node, input)),

    async channel({ channel: ref }) {
      const {
        value,
        data: { channelIndex: index },
      } = findCurrentChannel(node, ref).shown.snapshot;
      const ended = hasBegunToEnd(value.lifecycle) ? await endings.of(node.channelStore, index) : undefined;
      // The channel is looked up again, since it may have changed during the search.
      const { shown, otherIds } = findCurrentChannel(node, ref);
      const length = node.channelStore.journalHead(index)?.length ?? 0;
      const tail = node.channelStore.journal(index, Math.max(0, length - JOURNAL_TAIL), JOURNAL_TAIL, true);
      const detail = detailOf(
        node,
        shown,
        tail.map((entry) => entryView(entry)),
        ended,
      );
      return { ...detail, ...(otherIds.length > 0 && { closedMatches: otherIds }) };
    },

    async journal({ channel: ref, from, limit, decode }) {
      const { data } = findChannel(node, ref).snapshot;
      const entries = node.channelStore.journal(data.channelIndex, from ?? 0, limit ?? JOURNAL_PAGE, true);
      const total = node.channelStore.journalHead(data.channelIndex)?.length ?? 0;
      const first = node.channelStore.journalStart(data.channelIndex) ?? 0;
      return {
        channelId: hexOf(channelIdOf(data)),
        first,
        total,
        entries: entries.map((entry) => entryView(entry, decode)),
      };
    },

    async setpolicy({ channel: ref, feeBaseMsat, inboundFeeBaseMsat, ...changes }) {
      const chosen = ref === undefined ? [...node.channels.all()] : [findLiveChannel(node, ref, { preferOpen: true })];
      const choice = defined({
        ...changes,
        ...(feeBaseMsat !== undefined && { feeBaseMsat: Number(feeBaseMsat) }),
        ...(inboundFeeBaseMsat !== undefined && { inboundFeeBaseMsat: Number(inboundFeeBaseMsat) }),
      }) as PolicyChoice;
      const planOf = (channel: LiveChannel) => {
        const { data, index } = channel;
        const now = node.policies.of(index);
        const planned = policyChanges(now, choice);
        const name = data.shortChannelId === undefined ? hexOf(channelIdOf(data)) : formatScid(data.shortChannelId);
        if (ref !== undefined || isBeforeClose(channel.lifecycle)) requireHtlcLimits(data, name, now, planned);
        return { channel, changes: planned };
      };
      // If one channel cannot have the policy, no channel is changed.
      if (chosen.length > POLICIES_PER_TURN) chosen.forEach(planOf);
      const liveOf = (some: readonly LiveChannel[]): LiveChannel[] =>
        some.flatMap(({ index }) => node.channels.get(index) ?? []);
      const channels: Output<'setpolicy'>['channels'] = [];
      for (let start = 0; start < chosen.length; start += POLICIES_PER_TURN) {
        // Each policy is written at once, so it takes effect and must be announced even if the turn then fails.
        const changed: LiveChannel[] = [];
        let isComplete = false;
        try {
          await node.dispatcher.inTurn(() => {
            for (const each of liveOf(chosen.slice(start, start + POLICIES_PER_TURN)).map(planOf)) {
              node.balanceFees.choose(each.channel, each.changes);
              changed.push(each.channel);
            }
            isComplete = true;
          });
        } catch (error) {
          if (!isComplete) throw withProgress(error, channels.length + changed.length, chosen.length);
        } finally {
          for (const channel of liveOf(changed)) {
            node.balanceFees.policyChanged(channel);
            const { data, isUsable } = channel;
            channels.push({
              channelId: hexOf(channelIdOf(data)),
              ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
              policy: localPolicy(node, data, !isUsable),
            });
          }
        }
      }
      return { channels };
    },

    close: ({ channel: ref, ...options }) => closeChannel(node, findLiveChannel(node, ref), options),
  };
}
