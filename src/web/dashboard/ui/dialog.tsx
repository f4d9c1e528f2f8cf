import { useSignal } from '@preact/signals';
import { createContext, type ComponentChildren } from 'preact';
import { useContext, useLayoutEffect, useRef } from 'preact/hooks';
import type { MethodName } from '../api/types.ts';
import { may } from '../state/rights.ts';

export interface DialogProps {
  readonly title: string;
  /** The text of the button, if that is not the title. */
  readonly button?: ComponentChildren;
  readonly class?: string | undefined;
  /** A token that may not call this method gets no button. */
  readonly needs?: MethodName;
  readonly children: ComponentChildren;
}

const Closing = createContext(() => {});

/** Returns the function that closes the dialog around a component. */
export const useClose = (): (() => void) => useContext(Closing);

/** Shows a button that opens a dialog. The children exist only while it is open, so each opening begins afresh. */
export function DialogButton(props: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  // The event `close` comes late, and the next click may be before it. So each opening has a number.
  const opening = useSignal(0);
  useLayoutEffect(() => {
    if (opening.value > 0) dialog.current?.showModal();
  }, [opening.value]);
  if (props.needs !== undefined && !may(props.needs)) return null;
  return (
    <>
      <button type="button" class={props.class} onClick={() => opening.value++}>
        {props.button ?? props.title}
      </button>
      <dialog
        ref={dialog}
        aria-label={props.title}
        onClose={({ currentTarget }) => currentTarget.open || (opening.value = 0)}
      >
        {opening.value > 0 && (
          <Closing.Provider key={opening.value} value={() => dialog.current?.close()}>
            <h2>{props.title}</h2>
            {props.children}
          </Closing.Provider>
        )}
      </dialog>
    </>
  );
}

/**
 * Shows a later step of a dialog, which one gesture cannot pass together with the step before. The focus is on no
 * button, where a held Enter would press it, and the second click of a double click does nothing.
 */
export function Step({
  children,
  keepsFocus,
}: {
  readonly children: ComponentChildren;
  /** Leaves the focus where it is, for a step that appears below the field being edited. */
  readonly keepsFocus?: boolean | undefined;
}) {
  const step = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (!keepsFocus) step.current?.focus({ preventScroll: true });
  }, []);
  const ignoreRepeated = (event: MouseEvent): void => {
    if (event.detail < 2) return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <div ref={step} class="stack dialog-step" tabIndex={-1} onClickCapture={ignoreRepeated}>
      {children}
    </div>
  );
}

/** Shows the last step of a dialog. */
export function Result({ children }: { readonly children: ComponentChildren }) {
  return (
    <Step>
      {children}
      <div class="buttons">
        <button type="button" onClick={useClose()}>
          Done
        </button>
      </div>
    </Step>
  );
}
