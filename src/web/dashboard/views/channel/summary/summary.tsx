import { useMemo } from 'preact/hooks';
import { formatWholeSat, msatOf } from '../../../../../common/short-amounts.ts';
import type { Output } from '../../../api/types.ts';
import './summary.css';
import { harmless } from '../../../lib/text.ts';
import { SequenceLink } from '../../../ui/sequence-link.tsx';
import { layoutOf, NARROW, OWNERS, type Flow } from './flow-layout.ts';
import { useWidth } from './use-width.ts';

export type Told = Output<'journalstory'>;

const AMOUNT = /(\d[\d\u202f.]* sat\b)/;

/** Says what happened in a channel, beside a picture of where its money went. The slider changes neither. */
export function Summary(props: {
  readonly story: NonNullable<Told['story']>;
  /** Says who "this node" is, where the page does not. */
  readonly source: string | undefined;
  readonly onEntry: (sequence: number) => void;
}) {
  const { story, source, onEntry } = props;
  const { headline, sentences, caveat, flow } = story;
  return (
    <section class="panel channel-summary" aria-label="What happened">
      <div>
        <h2>{headline}</h2>
        <ol>
          {sentences.map(({ text, sequence, paymentHash }, place) => (
            <li key={place}>
              {harmless(text, 1_000)
                .split(AMOUNT)
                .map((piece, at) => (at % 2 === 0 ? piece : <strong key={at}>{piece}</strong>))}{' '}
              {sequence !== undefined && (
                <button type="button" class="link screen-only" onClick={() => onEntry(sequence)}>
                  entry {sequence}
                </button>
              )}{' '}
              {paymentHash !== undefined && <SequenceLink paymentHash={paymentHash} />}
            </li>
          ))}
        </ol>
        <p class="muted">
          {source} {caveat}
        </p>
      </div>
      {flow !== undefined && <FlowPicture flow={flow} />}
    </section>
  );
}

/** Draws a channel's money from its funding to its owners. The widths of the bands are amounts. */
function FlowPicture({ flow }: { readonly flow: Flow }) {
  const [frame, width] = useWidth();
  const { height, shapes, labels } = useMemo(() => layoutOf(flow, width), [flow, width]);
  const owners = flow.shares.map(
    ({ party, amountMsat }) => `${OWNERS[party]}: ${formatWholeSat(msatOf(amountMsat))} sat`,
  );
  return (
    <div ref={frame} class={`money-flow ${width < NARROW ? 'narrow' : ''}`}>
      {width > 0 && (
        <svg viewBox={`0 0 ${width} ${height}`} role="img" aria-label={`Where the money went. ${owners.join('. ')}.`}>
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
  );
}
