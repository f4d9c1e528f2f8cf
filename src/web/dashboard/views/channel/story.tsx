import type { Aliases } from '../../../../features/audit/notes.ts';
import { withAliases } from '../../../../features/audit/story/aliases.ts';
import { harmless } from '../../lib/text.ts';
import { ChannelChart, type Subject } from '../../ui/chart/channel-chart.tsx';
import { Explained } from '../../ui/chart/explained.tsx';
import type { StoryLinks } from '../../ui/chart/story-links.ts';
import { HtlcChart } from './htlcs.tsx';
import type { Moment, Shown } from './shown.ts';

/** A longer sentence gets smaller letters, since its box does not grow. */
const LONG = 190;

export function Sentence({ text, isAnnounced }: { readonly text: string; readonly isAnnounced?: boolean }) {
  return (
    <div class={`story ${text.length > LONG ? 'long' : ''}`} aria-live={isAnnounced ? 'polite' : 'off'}>
      <Explained text={harmless(text, 1_000)} />
    </div>
  );
}

/** Tells an entry of the journal in a sentence, and shows it in the channel's chart. */
export function Story(props: {
  readonly shown: Shown;
  /** For a live channel this is its latest entry, which is loaded a little after `shown`. */
  readonly moment: Moment | undefined;
  readonly isLive: boolean;
  readonly subject: Subject;
  readonly story: StoryLinks;
  readonly aliases: Aliases | undefined;
}) {
  const { shown, moment, isLive, subject, story, aliases } = props;
  const isCurrent = JSON.stringify(moment?.stateValue) === JSON.stringify(shown.stateValue);
  // A live channel may be ahead of its latest known entry. How it got there is not known then.
  const course = isCurrent && moment ? moment : { taken: [], path: moment?.path };
  const picture = { value: shown.stateValue, course, label: 'Statechart of the channel' };
  const when = isLive
    ? `live${moment ? `, after entry ${moment.sequence}` : ''}`
    : `as it was after entry ${moment?.sequence}`;
  return (
    <>
      <div class="told">
        <Sentence text={withAliases(moment?.story ?? '', aliases)} isAnnounced={!isLive} />
        <header class="muted">{when}</header>
      </div>
      <ChannelChart {...picture} {...{ subject, story }} htlcChart={<HtlcChart htlcs={shown.htlcs} story={story} />} />
      {moment !== undefined && moment.path === undefined && (
        <p class="muted">Earlier entries of the journal cannot be read, so the chart shows no path.</p>
      )}
    </>
  );
}
