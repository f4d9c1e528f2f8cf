/** Runs an action on a node, at most once at a time, and shows its progress and its error. */
import { signal, useSignal, type ReadonlySignal, type Signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { ambiguityOf } from '../../../common/input/amounts.ts';
import { InputError } from '../../../common/input/errors.ts';
import { ApiFailure } from '../api/failure.ts';
import { DialogButton, Result, useClose, type DialogProps } from './dialog.tsx';
import { Problem, Warnings } from './states.tsx';
import { toast } from './toasts.tsx';

export interface Action {
  readonly isBusy: ReadonlySignal<boolean>;
  readonly failure: ReadonlySignal<ApiFailure | undefined>;
  /**
   * Runs `act`, unless it is already running. `act` resolves with the message for its success. Returns whether it
   * succeeded.
   */
  run(act: () => Promise<string | undefined>): Promise<boolean>;
}

/** Says why actions may not end by themselves at present. A form that waits shows it. */
export const reasonToWait = signal<string | undefined>(undefined);

const listeners = new Set<() => void>();

/** Calls `listener` after each action, since not all changes have an event. The returned function ends this. */
export function onActionEnded(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** The error that was shown last. The next action removes it, since that may remove its cause. */
let lastFailure: Signal<ApiFailure | undefined> | undefined;

export function useAction(): Action {
  const isBusy = useSignal(false);
  const failure = useSignal<ApiFailure | undefined>(undefined);
  const run = async (act: () => Promise<string | undefined>): Promise<boolean> => {
    if (isBusy.value) return false;
    isBusy.value = true;
    failure.value = undefined;
    if (lastFailure !== undefined) lastFailure.value = undefined;
    try {
      const message = await act();
      if (message !== undefined) toast(message, 'good');
      return true;
    } catch (error) {
      if (error instanceof InputError) failure.value = new ApiFailure('invalid_input', error.message);
      else failure.value = error instanceof ApiFailure ? error : new ApiFailure('page_error', String(error));
      lastFailure = failure;
      return false;
    } finally {
      isBusy.value = false;
      for (const listener of listeners) listener();
    }
  };
  return { isBusy, failure, run };
}

/** Shows a button that does one thing. It ignores the second click of a double click, which might undo the first. */
export function ActionButton(props: {
  readonly act: () => Promise<string | undefined>;
  readonly class?: string;
  readonly busyText?: string;
  /** Disables the button, and says why. */
  readonly whyNot?: string | undefined;
  readonly children: ComponentChildren;
}) {
  const action = useAction();
  return (
    <span class="action">
      <button
        type="button"
        class={props.class}
        aria-disabled={action.isBusy.value}
        disabled={props.whyNot !== undefined}
        title={props.whyNot}
        onClick={({ detail }) => detail < 2 && void action.run(props.act)}
      >
        {action.isBusy.value ? (props.busyText ?? 'Working …') : props.children}
      </button>
      {action.failure.value !== undefined && <Problem failure={action.failure.value} />}
    </span>
  );
}

interface FormProps<Outcome> {
  /** The text of the button that runs `act`. Without one, the form can only be left. */
  readonly submit: string | undefined;
  readonly isDangerous?: boolean;
  readonly act: (fields: Readonly<Record<string, string>>) => Promise<Outcome>;
  /** This button stands in the place of Cancel. */
  readonly back?: { readonly text: string; readonly go: () => void };
  readonly children: ComponentChildren;
}

/** Shows a form within a dialog. The dialog closes if `act` resolves with a message, and stays open with an error. */
export function Form(props: FormProps<string | undefined>) {
  const action = useAction();
  const close = useClose();
  const form = useRef<HTMLFormElement>(null);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = Object.fromEntries(
      [...new FormData(event.currentTarget as HTMLFormElement)].map(([name, value]) => [name, String(value)]),
    );
    await action.run(async () => {
      const message = await props.act(fields);
      if (message !== undefined && form.current !== null) close();
      return message;
    });
    // If the user has closed the dialog meanwhile, the error must appear elsewhere.
    if (form.current === null && action.failure.value !== undefined) toast(action.failure.value.message, 'bad');
  };
  // What has begun cannot be taken back, and the button must not promise that.
  const leave = action.isBusy.value ? { text: 'Hide', go: close } : (props.back ?? { text: 'Cancel', go: close });
  return (
    <form ref={form} onSubmit={(event) => void submit(event)}>
      {props.children}
      {action.failure.value !== undefined && <Problem failure={action.failure.value} />}
      {action.isBusy.value && reasonToWait.value !== undefined && <p class="notice">{reasonToWait.value}</p>}
      <div class="buttons">
        <button type="button" onClick={leave.go}>
          {leave.text}
        </button>
        {props.submit !== undefined && (
          <button
            type="submit"
            class={props.isDangerous === true ? 'danger' : 'primary'}
            aria-disabled={action.isBusy.value}
          >
            {action.isBusy.value ? 'Working …' : props.submit}
          </button>
        )}
      </div>
    </form>
  );
}

/** Shows a button that opens a form. `act` resolves with a message, or with what the dialog is to show next. */
export function FormAction(props: DialogProps & FormProps<string | VNode>) {
  return (
    <DialogButton {...props}>
      <FormOrResult {...props} />
    </DialogButton>
  );
}

function FormOrResult(props: FormProps<string | VNode>) {
  const result = useSignal<VNode | undefined>(undefined);
  if (result.value !== undefined) return <Result>{result.value}</Result>;
  return (
    <Form
      {...props}
      act={async (fields) => {
        const outcome = await props.act(fields);
        return typeof outcome === 'string' ? outcome : void (result.value = outcome);
      }}
    />
  );
}

/** Shows a checkbox. `state` is for a form whose other fields depend on it. */
export function Check(props: {
  readonly name: string;
  readonly state?: Signal<boolean>;
  readonly children: ComponentChildren;
}) {
  const own = useSignal(false);
  const { name, state = own, children } = props;
  return (
    <label class="check">
      <input
        type="checkbox"
        name={name}
        checked={state.value}
        onChange={({ currentTarget }) => (state.value = currentTarget.checked)}
      />
      <span>{children}</span>
    </label>
  );
}

/** Shows a field of a form with its label. */
export function Field(props: {
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
  readonly value?: string;
  readonly required?: boolean;
  readonly inputMode?: 'decimal' | 'numeric';
  /** The field takes sat with decimals, and says at once how it reads a text such as `12.500`. */
  readonly isAmount?: boolean;
  readonly onText?: (text: string) => void;
}) {
  const id = `field-${props.name}`;
  const ambiguity = useSignal<string | undefined>(undefined);
  const onText = (text: string): void => {
    if (props.isAmount === true) ambiguity.value = ambiguityOf(text)?.concat('.');
    props.onText?.(text);
  };
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      <input
        id={id}
        name={props.name}
        defaultValue={props.value}
        required={props.required}
        inputMode={props.inputMode}
        onInput={({ currentTarget }) => onText(currentTarget.value)}
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        aria-describedby={props.hint === undefined ? undefined : `${id}-hint`}
      />
      {props.hint !== undefined && (
        <small id={`${id}-hint`} class="muted">
          {props.hint}
        </small>
      )}
      {ambiguity.value !== undefined && (
        <div role="alert">
          <Warnings texts={[ambiguity.value]} />
        </div>
      )}
    </div>
  );
}
