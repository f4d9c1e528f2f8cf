/** Shows a message where there is no data yet, or where something went wrong. */
import type { ComponentChildren } from 'preact';
import type { ApiFailure } from '../api/failure.ts';
import type { Loader } from '../api/loader.ts';
import { harmless } from '../lib/text.ts';

export function Waiting() {
  return (
    <p class="muted" role="status">
      Loading …
    </p>
  );
}

/** Shows an error, and what to do about it. */
export function Problem({ failure }: { readonly failure: ApiFailure }) {
  return (
    <p class="problem" role="alert">
      {harmless(failure.message, 500)}
      {failure.hint !== undefined && <span class="hint"> → {harmless(failure.hint, 500)}</span>}
    </p>
  );
}

/** Shows the data of a loader. If the last attempt failed, the error is above the older data. */
export function Loaded<Data>(props: {
  readonly from: Loader<Data>;
  readonly children: (data: Data) => ComponentChildren;
}) {
  const { from, children } = props;
  const data = from.data.value;
  const failure = from.failure.value;
  return (
    <>
      {failure !== undefined && <Problem failure={failure} />}
      {data === undefined ? failure === undefined && <Waiting /> : children(data)}
    </>
  );
}

/** Shows those of the warnings that are present. */
export function Warnings({ texts }: { readonly texts: readonly (string | undefined)[] }) {
  return (
    <>
      {texts.map(
        (text) =>
          text && (
            <p key={text} class="notice warning">
              {harmless(text, 500)}
            </p>
          ),
      )}
    </>
  );
}
