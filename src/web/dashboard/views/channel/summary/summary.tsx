import { useMemo } from 'preact/hooks';
import { formatWholeSat, msatOf } from '../../../../../common/short-amounts.ts';
import type { Grading } from '../../../../../features/audit/grading/types.ts';
import { withAliases } from '../../../../../features/audit/story/aliases.ts';
import type { Output } from '../../../api/types.ts';
import { harmless } from '../../../lib/text.ts';
import './summary.css';
import { FoldedPanels, Panel } from '../../../ui/panel.tsx';
import { SequenceLink } from '../../../ui/sequence-link.tsx';
import { EvidenceList, GradeLabel } from './evidence.tsx';
import { layoutOf, NARROW, OWNERS, type Flow } from './flow-layout.ts';
import { useWidth } from './use-width.ts';

export type Told = Output<'journalstory'>;

type OwnStory = NonNullable<Told['story']>;

/** The sentences of an audit have grades. Those of a node's own journal have none. */
export interface ShownStory extends Omit<OwnStory, 'sentences'> {
  readonly sentences: readonly (OwnStory['sentences'][number] & Partial<Grading>)[];
}

const AMOUNT = /(\d[\d\u202f.]* m?sat\b)/;
/** A story with more characters gets smaller text, so that it fits the first screen. */
const LONG = 520;

/** Tells what happened in a channel. Choosing a sentence highlights its transitions in the chart. */
export function Summary(props: {
  readonly story: ShownStory;
  /** Says who "this node" is, where the page does not. */
  readonly source: string | undefined;
  readonly chosen: number | undefined;
  readonly onChoose: (sentence: number) => void;
  readonly onEntry: (sequence: number) => void;
}) {
  const { story, source, chosen, onChoose, onEntry } = props;
  const { headline, sentences, caveat } = story;
  const isLong = sentences.reduce((length, { text }) => length + text.length, 0) > LONG;
  const isGraded = sentences.some(({ grade }) => grade !== undefined);
  // A button element cannot wrap around the links that follow it on its last line.
  const control = (place: number) => ({
    role: 'button' as const,
    tabIndex: 0,
    'aria-pressed': place === chosen,
    onClick: () => onChoose(place),
    onKeyDown(event: KeyboardEvent): void {
      if (event.key !== 'Enter' && event.key !== ' ') return;
      event.preventDefault();
      onChoose(place);
    },
  });
  return (
    <section class={`panel channel-summary ${isLong ? 'long' : ''}`} aria-label="What happened">
      <h2>{headline}</h2>
      <p class="muted screen-only">Choose a sentence to see {isGraded ? 'its evidence' : 'it in the chart'}.</p>
      <ol>
        {sentences.map(({ text, topics, sequence, paymentHash, grade, reason = '', evidence = [] }, place) => (
          <li key={place} class={place === chosen ? 'chosen' : undefined}>
            {grade !== undefined && <GradeLabel grade={grade} />}
            <span {...((topics.length > 0 || isGraded) && control(place))}>
              {harmless(text, 1_000)
                .split(AMOUNT)
                .map((piece, at) => (at % 2 === 0 ? piece : <strong key={at}>{piece}</strong>))}
            </span>{' '}
            {sequence !== undefined && (
              <button type="button" class="link screen-only" onClick={() => onEntry(sequence)}>
                entry {sequence}
              </button>
            )}{' '}
            {paymentHash !== undefined && <SequenceLink paymentHash={paymentHash} />}
            {grade !== undefined && <EvidenceList {...{ reason, evidence }} isShown={place === chosen} />}
          </li>
        ))}
      </ol>
      <p class="muted">
        {source} {caveat}
      </p>
    </section>
  );
}

/** Draws a channel's money from its funding to its owners. The widths of the bands are amounts. */
export function MoneyFlow({ flow, story }: { readonly flow: Flow; readonly story: ShownStory }) {
  const { aliases, sentences } = story;
  const grade = sentences.findLast(({ topics }) => topics.includes('balances'))?.grade;
  const [frame, width] = useWidth();
  const { height, shapes, labels } = useMemo(() => layoutOf(flow, width, aliases), [flow, width, aliases]);
  const owners = flow.shares.map(
    ({ party, amountMsat }) => `${withAliases(OWNERS[party], aliases)}: ${formatWholeSat(msatOf(amountMsat))} sat`,
  );
  return (
    <FoldedPanels.Provider value={false}>
      <Panel
        title="Where the money went"
        aside={
          grade && (
            <span class="muted">
              The amounts on the right are <GradeLabel grade={grade} />
            </span>
          )
        }
      >
        <div ref={frame} class={`money-flow ${width < NARROW ? 'narrow' : ''}`}>
          {width > 0 && (
            <svg
              viewBox={`0 0 ${width} ${height}`}
              role="img"
              aria-label={`Where the money went. ${owners.join('. ')}.`}
            >
              {shapes.map((shape, place) => (
                <path key={place} d={shape.path} class={shape.class} />
              ))}
              {labels.map(({ text, ...label }, place) => (
                <text key={place} {...label}>
                  {text}
                </text>
              ))}
            </svg>
          )}
        </div>
      </Panel>
    </FoldedPanels.Provider>
  );
}
