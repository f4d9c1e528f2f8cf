import { Fragment } from 'preact';
import type { Grade, Grading } from '../../../../../features/audit/grading/types.ts';
import { harmless } from '../../../lib/text.ts';

export const GradeLabel = ({ grade }: { readonly grade: Grade }) => <span class={`grade grade-${grade}`}>{grade}</span>;

/** Shows why a sentence has its grade. Nobody can choose a sentence on paper, so a printed page has all evidence. */
export function EvidenceList(props: Omit<Grading, 'grade'> & { readonly isShown: boolean }) {
  const { reason, evidence, isShown } = props;
  return (
    <div class={`proof ${isShown ? 'shown' : ''}`}>
      <p>{harmless(reason, 600)}</p>
      {evidence.length > 0 && (
        <dl>
          {evidence.map(({ label, value }, place) => (
            <Fragment key={place}>
              <dt class="muted">{harmless(label, 200)}</dt>
              <dd class="mono">{value}</dd>
            </Fragment>
          ))}
        </dl>
      )}
    </div>
  );
}
