import type { Output } from '../../../api/types.ts';
import { harmless } from '../../../lib/text.ts';
import { SequenceLink } from '../../../ui/sequence-link.tsx';
import { FlowPicture } from './flow.tsx';
import './summary.css';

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
