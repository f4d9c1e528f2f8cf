import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { JournalSurvey } from '../../journal/survey.ts';
import { findChannel } from '../refs/find-channel.ts';

export function journalSurveyApi(node: ApiNode): Pick<NodeApi, 'journaltransitions' | 'journalmessages'> {
  const survey = new JournalSurvey(node.channelStore);
  const indexOf = (ref: Parameters<typeof findChannel>[1]): number => findChannel(node, ref).snapshot.data.channelIndex;
  return {
    journaltransitions: async ({ channel, from, to }) => survey.transitions(indexOf(channel), from, to),
    journalmessages: async ({ channel, ...place }) => survey.messages(indexOf(channel), place),
  };
}
