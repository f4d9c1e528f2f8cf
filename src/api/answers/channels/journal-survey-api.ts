import type { NodeApi } from '../../contract.ts';
import { JournalStories } from '../../../features/audit/story/stories.ts';
import { JournalSurvey } from '../../journal/survey.ts';
import { findChannel } from '../refs/find-channel.ts';
import type { MomentsApiParts } from './moments-api.ts';

export function journalSurveyApi(
  node: MomentsApiParts,
): Pick<NodeApi, 'journalstory' | 'journaltransitions' | 'journalmessages'> {
  const survey = new JournalSurvey(node.channelStore);
  const stories = new JournalStories(node.channelStore);
  const indexOf = (ref: Parameters<typeof findChannel>[1]): number => findChannel(node, ref).snapshot.data.channelIndex;
  return {
    journalstory: async ({ channel }) => stories.of(indexOf(channel)),
    journaltransitions: async ({ channel, from, to }) => survey.transitions(indexOf(channel), from, to),
    journalmessages: async ({ channel, ...place }) => survey.messages(indexOf(channel), place),
  };
}
