/** Shows a message where there is no data yet, or where something went wrong. */
import type { ComponentChildren } from 'preact';
import type { ApiFailure } from '../api/failure.ts';
import type { Loader } from '../api/loader.ts';
import { harmless } from '../lib/text.ts';

/** Makes a node's message harmless, and shows what stands between backticks as code. */
export const withCode = (text: string): ComponentChildren =>
  harmless(text, 500)
    .split('`')
    .map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>));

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
      {withCode(failure.message)}
      {failure.hint !== undefined && <span class="hint"> → {withCode(failure.hint)}</span>}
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
              {withCode(text)}
            </p>
          ),
      )}
    </>
  );
}
