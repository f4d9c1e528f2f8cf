import { channelIdOf, type PerCommitmentPoint } from '../../../../machines/channel/context.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { replayTo } from '../../../lightning/channels/moment.ts';
import { PathSearch } from '../../../lightning/channels/path-search.ts';
import { Waypoints } from '../../../lightning/channels/waypoints.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { JournalSurvey } from '../../journal/survey.ts';
import { EndingSearch } from '../closing/ending-entries.ts';
import { hereOf } from '../closing/pending-api.ts';
import { hasBegunToEnd } from '../closing/why.ts';
import { findChannel } from '../refs/find-channel.ts';
import { momentView } from './moment-view.ts';
import { aliasOf } from './shown-channel.ts';

/** The API's views of a channel's past: an earlier moment, and what a part of its journal holds. */
export function momentsApi(node: ApiNode): Pick<NodeApi, 'moment' | 'journaltransitions' | 'journalmessages'> {
  const { channelStore: store, options } = node;
  const endings = new EndingSearch();
  const waypoints = new Waypoints();
  const paths = new PathSearch(store, waypoints);
  const survey = new JournalSurvey(store);
  const indexOf = (ref: Parameters<typeof findChannel>[1]): number => findChannel(node, ref).snapshot.data.channelIndex;
  return {
    moment: async ({ channel: ref, sequence }) => {
      const { data } = findChannel(node, ref).snapshot;
      const index = data.channelIndex;
      const moment = await replayTo(store, index, sequence, waypoints);
      const first = store.journalStart(index) ?? 0;
      const total = store.journalHead(index)?.length ?? 0;
      if (moment === undefined) {
        const message = `expected an entry from ${first} to ${total - 1}, got ${sequence}`;
        throw new ApiError('notFound', 'moment_not_found', message, {
          hint:
            first > 0
              ? 'earlier entries were pruned; the setting journal.keep_entries sets how many are kept'
              : 'see `runnel journal`',
        });
      }
      const keys = options.signer.channel(index);
      const localPoint: PerCommitmentPoint = (number) =>
        moment.channel.localPoint(number) ?? keys.perCommitmentPoint(number);
      const ended = hasBegunToEnd(moment.channel.snapshot.value.lifecycle) ? await endings.of(store, index) : undefined;
      const path = await paths.of(index, moment);
      return {
        // The view has the final channel id, since nobody knows the channel by its temporary one.
        channelId: hexOf(channelIdOf(data)),
        first,
        total,
        ...momentView(moment, {
          localPoint,
          wallet: hereOf(node),
          alias: aliasOf(node, hexOf(data.remoteNodeId)),
          ended,
          path,
        }),
      };
    },
    journaltransitions: async ({ channel, from, to }) => survey.transitions(indexOf(channel), from, to),
    journalmessages: async ({ channel, ...place }) => survey.messages(indexOf(channel), place),
  };
}
