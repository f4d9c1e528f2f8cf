import { useEffect, useMemo } from 'preact/hooks';
import { foundOf, SEARCHABLE } from '../../../api/search/matches.ts';
import { Loader } from '../../dashboard/api/loader.ts';
import { Panel } from '../../dashboard/ui/panel.tsx';
import { Loaded } from '../../dashboard/ui/states.tsx';
import { Matches, type ShownMatch } from '../../dashboard/views/search/matches.tsx';
import { searchFile } from '../search-files.ts';
import type { Inspection } from './inspection.ts';
import { placeOfFile } from './place.ts';

/** Shows what the files have for a word. The check lists their payments, so the search waits for it. */
export function FileSearch({ inspection, text }: { readonly inspection: Inspection; readonly text: string }) {
  const loader = useMemo(() => new Loader(() => inspection.readQuery(text)), [text]);
  useEffect(() => () => loader.end(), [loader]);
  const verdict = inspection.verdict.value;
  return (
    <Panel title="Search">
      {verdict === undefined ? (
        <p role="status">The matches come once the files are checked.</p>
      ) : (
        <Loaded from={loader}>
          {(query) => {
            const found = inspection.files.value.flatMap((file) => {
              const checked = verdict.files[file.place];
              if (checked === undefined) return [];
              const matches = searchFile(query, { ...checked, name: file.name }, (id) => inspection.nameOf(id));
              return [{ file, ...foundOf(matches) }];
            });
            const matches = found.flatMap(({ file, matches: own }) =>
              own.map((match): ShownMatch => ({
                ...match,
                source: file.name,
                to: match.kind === 'htlc' ? { view: 'sequence', id: match.id } : placeOfFile(file),
              })),
            );
            return (
              <Matches
                text={text}
                matches={matches}
                hasMore={found.some(({ hasMore }) => hasMore)}
                searchable={`${SEARCHABLE} A file is also found by its name.`}
              />
            );
          }}
        </Loaded>
      )}
    </Panel>
  );
}
