import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ChainFindings } from '../../../features/audit/on-chain/findings.ts';
import { rulingsOf } from '../../../features/audit/report-words.ts';
import { harmless } from '../../dashboard/lib/text.ts';
import { SearchForm } from '../../dashboard/ui/search-form.tsx';
import { Problem } from '../../dashboard/ui/states.tsx';
import { Toasts } from '../../dashboard/ui/toasts.tsx';
import { FileSearch } from './file-search.tsx';
import { FileSequence } from './file-sequence.tsx';
import { FileView } from './file-view.tsx';
import { filesInPage, findingsInPage } from './given-files.ts';
import { Inspection, type OpenFile } from './inspection.ts';
import { go, place, placeOfFile } from './place.ts';
import { VerdictView } from './verdict.tsx';

const inspection = signal<Inspection | undefined>(undefined);

function inspect(files: readonly File[], chain?: ChainFindings): void {
  if (files.length === 0) return;
  // The address of a report that is opened may name a place in it. Other files begin with the first one.
  if (inspection.value !== undefined && place.value?.view === 'channel') go({ view: 'overview' });
  inspection.value?.end();
  inspection.value = new Inspection(files, chain);
}

// The findings are about the files in the page alone. The transactions of any other file would seem to be missing.
inspect(filesInPage(), findingsInPage());
// Without these, a browser would leave the page to show the file.
addEventListener('dragover', (event) => event.preventDefault());
addEventListener('drop', (event) => {
  event.preventDefault();
  inspect([...(event.dataTransfer?.files ?? [])]);
});

export function App() {
  const shown = inspection.value;
  return (
    <main class="stack">
      <div class="page-head">
        <h1>Audit of a Lightning channel</h1>
        {shown !== undefined && <SearchForm />}
        {shown !== undefined && <FileChoice inspection={shown} />}
        <div class="end buttons screen-only">
          <Choose label={shown === undefined ? 'Choose files' : 'Other files'} onFiles={inspect} />
          {shown !== undefined && (
            <Choose
              label={shown.given.length === 1 ? "Add the peer's file" : 'Add files'}
              onFiles={(files) => inspect([...shown.given, ...files])}
            />
          )}
          {shown !== undefined && (
            <button type="button" onClick={() => print()}>
              Print
            </button>
          )}
        </div>
      </div>
      {shown === undefined ? <Welcome /> : <Files key={shown} inspection={shown} />}
      <Toasts />
    </main>
  );
}

function Choose({ label, onFiles }: { readonly label: string; readonly onFiles: (files: File[]) => void }) {
  return (
    <label class="button choose">
      {label}
      <input
        class="hidden"
        type="file"
        multiple
        onChange={({ currentTarget }) => {
          onFiles([...(currentTarget.files ?? [])]);
          currentTarget.value = '';
        }}
      />
    </label>
  );
}

function Welcome() {
  return (
    <div class="drop stack">
      <p>
        <strong>
          Drop an audit file here, or several: both ends of a channel, or the channels that a payment took.
        </strong>
      </p>
      <p>
        A node writes one with <code>runnel audit export</code>. This page checks every hash, signature and balance in
        it, and shows the channel's history step by step. The file stays on this computer: the page cannot use the
        network.
      </p>
    </div>
  );
}

/** Returns the file that the address names. The default is the file that the verdict rests on. */
function shownFile({ files, verdict }: Inspection): OpenFile | undefined {
  const { view, node } = place.value ?? {};
  if (view === 'sequence' || view === 'search') return undefined;
  const [ruling] = verdict.value === undefined ? [] : rulingsOf(verdict.value);
  const at = (wanted: unknown): OpenFile | undefined =>
    files.value.find((each) => String(each.place) === String(wanted));
  return at(node) ?? at(ruling?.place) ?? files.value[0];
}

function FileChoice({ inspection }: { readonly inspection: Inspection }) {
  const file = shownFile(inspection);
  if (inspection.files.value.length < (file === undefined ? 1 : 2)) return null;
  return (
    <div class="buttons screen-only" role="group" aria-label="Whose file to show">
      {inspection.files.value.map((each) => (
        <button
          key={each.place}
          type="button"
          class={each === file ? 'primary' : undefined}
          aria-pressed={each === file}
          onClick={() => go(placeOfFile(each))}
        >
          {harmless(each.name, 60)}
          {inspection.verdict.value?.reports[each.place]?.failure !== undefined && ' (wrong)'}
        </button>
      ))}
    </div>
  );
}

function Files({ inspection }: { readonly inspection: Inspection }) {
  const failure = inspection.failure.value;
  const { view, id = '', at, query } = place.value ?? {};
  const file = shownFile(inspection);
  useEffect(() => void ((view === 'sequence' || view === 'search') && scrollTo(0, 0)), [view, id]);
  if (failure !== undefined) return <Problem failure={failure} />;
  return (
    <>
      <div class="verdicts">
        <VerdictView inspection={inspection} />
      </div>
      {view === 'sequence' && <FileSequence inspection={inspection} paymentHash={id} />}
      {view === 'search' && <FileSearch inspection={inspection} text={query?.q ?? ''} />}
      {file !== undefined && <FileView key={`${file.place} ${at}`} inspection={inspection} file={file} start={at} />}
    </>
  );
}
