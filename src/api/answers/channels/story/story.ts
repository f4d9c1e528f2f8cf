/** Tells an entry of a channel's journal in one sentence: what happened, what can come next, and until when. */
import { lifecycleOf } from '../../../../../machines/channel/lifecycle.ts';
import { listed } from '../../../../common/listed.ts';
import type { Moment } from '../../../../lightning/channels/moment.ts';
import type { PendingOutput } from '../../closing/pending-view.ts';
import { causeOf } from './cause.ts';
import { deedsOf } from './deeds.ts';
import { nextOf } from './next.ts';
import { outputNews } from './on-chain.ts';
import type { Scene } from './scene.ts';
import { fundingFateOf } from './splices.ts';

/** The peer chooses its alias. It becomes part of the sentence only as one word that cannot be taken for us. */
const NAME = /^(?!(?:we|us|our)$)[\p{L}\p{N}][\p{L}\p{N}._-]*$/iu;

/** `outputs` are the views of the channel's outputs after the entry. The peer goes by its alias, if it has one. */
export function storyOf(moment: Moment, outputs: readonly PendingOutput[], alias = ''): string {
  const after = moment.channel.snapshot;
  const peer = NAME.test(alias) ? alias : 'the peer';
  const scene: Scene = { ...moment, before: moment.previous ?? after, after, outputs, peer };
  const deeds = listed(deedsOf(scene));
  const news = [fateOf(scene), fundingFateOf(scene), ...outputNews(scene)];
  const happened = [causeOf(scene), ...news, deeds !== '' && `we ${deeds}`].filter(Boolean);
  const sentence = `${happened.length > 2 ? happened.join('; ') : happened.join(', and ')}; now ${nextOf(scene)}.`;
  return sentence.startsWith(`${alias} `) && alias === peer
    ? sentence
    : sentence.charAt(0).toUpperCase() + sentence.slice(1);
}

/** The event's own words already give the reason for these failures. */
const TOLD_FAILURES: ReadonlySet<string> = new Set(['peer_error', 'force_close', 'funding_double_spent']);

/** Says how the entry changed the channel's fate, if it did. */
function fateOf({ before, after }: Scene): string | undefined {
  const lifecycle = lifecycleOf(after.value);
  if (lifecycle === lifecycleOf(before.value)) return undefined;
  const { failure } = after.data;
  const isNews = failure !== undefined && failure.code !== before.data.failure?.code;
  const why = isNews && !TOLD_FAILURES.has(failure.code) ? ` (${failure.reason})` : '';
  switch (lifecycle) {
    case 'normal':
      return 'the channel is open';
    case 'failed':
      return failure?.code === 'force_close' ? 'the force close began' : `the channel failed${why}`;
    case 'fallenBehind':
      return 'this node detected data loss';
    case 'closed':
      return 'the channel is closed';
    case 'abandoned':
      return `the channel is abandoned${why}`;
    default:
      return undefined;
  }
}
