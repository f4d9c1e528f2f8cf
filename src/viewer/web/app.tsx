import { signal, useSignal } from '@preact/signals';
import { harmless } from '../../dashboard/web/lib/text.ts';
import { Problem } from '../../dashboard/web/ui/states.tsx';
import { Toasts } from '../../dashboard/web/ui/toasts.tsx';
import { FileView } from './file-view.tsx';
import { filesInPage } from './given-files.ts';
import { Inspection } from './inspection.ts';
import { VerdictView } from './verdict.tsx';

const inspection = signal<Inspection | undefined>(undefined);

function inspect(files: readonly File[]): void {
  if (files.length === 0) return;
  inspection.value?.end();
  inspection.value = new Inspection(files);
}

inspect(filesInPage());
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
        <div class="end buttons screen-only">
          <Choose label={shown === undefined ? 'Choose files' : 'Other files'} onFiles={inspect} />
          {shown?.given.length === 1 && (
            <Choose label="Add the peer's file" onFiles={(files) => inspect([...shown.given, ...files])} />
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
        <strong>Drop an audit file here, or the files of both ends of a channel.</strong>
      </p>
      <p>
        A node writes one with <code>runnel audit export</code>. This page checks every hash, signature and balance in
        it, and shows the channel's life step by step. The file stays on this computer: the page cannot use the network.
      </p>
    </div>
  );
}

function Files({ inspection }: { readonly inspection: Inspection }) {
  const chosen = useSignal(0);
  const files = inspection.files.value;
  const failure = inspection.failure.value;
  const file = files[chosen.value];
  const checked = inspection.verdict.value?.files.filter(({ report }) => report.channel !== undefined)[chosen.value];
  if (failure !== undefined) return <Problem failure={failure} />;
  return (
    <>
      <VerdictView inspection={inspection} />
      {files.length > 1 && (
        <div class="buttons screen-only" role="group" aria-label="Whose file to show">
          {files.map(({ name }, index) => (
            <button
              key={index}
              type="button"
              class={index === chosen.value ? 'primary' : undefined}
              aria-pressed={index === chosen.value}
              onClick={() => (chosen.value = index)}
            >
              {harmless(name, 60)}
            </button>
          ))}
        </div>
      )}
      {file !== undefined && <FileView key={file} file={file} checked={checked} />}
    </>
  );
}
