import { useSignal } from '@preact/signals';
import { useEffect, useId } from 'preact/hooks';
import { splitTerms, type Term } from '../../../statechart/glossary.ts';

/** Shows a paragraph whose terms of the glossary explain themselves on hover and focus. Escape hides that. */
export function Explained({ text }: { readonly text: string }) {
  const asked = useSignal<Term | undefined>(undefined);
  const tip = useId();
  const hide = (): void => void (asked.value = undefined);
  useEffect(() => {
    const onKey = ({ key }: KeyboardEvent): void => void (key === 'Escape' && hide());
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  const parts = splitTerms(text);
  const shown = parts.find(({ term }) => term !== undefined && term === asked.value)?.term;
  return (
    <div class="explained" onMouseLeave={hide}>
      <p>
        {parts.map(({ text, term }) =>
          term === undefined ? (
            text
          ) : (
            <span
              key={term.name}
              class="term"
              tabIndex={0}
              aria-describedby={term === shown ? tip : undefined}
              onMouseEnter={() => (asked.value = term)}
              onFocus={() => (asked.value = term)}
              onBlur={hide}
            >
              {text}
            </span>
          ),
        )}
      </p>
      {shown !== undefined && (
        <p id={tip} class="meaning" role="tooltip">
          {shown.meaning}
        </p>
      )}
    </div>
  );
}
