/** Asks once before money leaves: a form, then the amounts with a button that names the most that can leave. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { NodeClient } from '../api/types.ts';
import { harmless } from '../lib/text.ts';
import { Form } from '../ui/action.tsx';
import { DialogButton, Result, Step, useClose, type DialogProps } from '../ui/dialog.tsx';
import { Facts } from '../ui/panel.tsx';
import { Warnings } from '../ui/states.tsx';
import type { Fields } from './fields.ts';
import { forget, isRepeatable, isUnanswered, spend, unanswered, type Quote } from './spending.ts';

interface SpendProps extends DialogProps {
  readonly client: NodeClient;
  /** Finds out what the form's fields would cost. It must spend nothing. */
  readonly quote: (fields: Fields) => Promise<Quote>;
  /** The dialog ends with a receipt, instead of closing. */
  readonly hasReceipt?: boolean;
}

export function SpendAction(props: SpendProps) {
  return (
    <DialogButton {...props}>
      <Steps key={props.client.name} {...props} />
    </DialogButton>
  );
}

function Steps({ client, quote, hasReceipt = false, children }: SpendProps) {
  // Whoever has lost an answer meets that call first, instead of filling in the form a second time.
  const shown = useSignal(unanswered(client));
  const form = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (shown.value === undefined) form.current?.querySelector('input')?.focus();
  }, [shown.value]);
  return (
    <>
      <div ref={form} hidden={shown.value !== undefined}>
        <Form submit="Review" act={async (fields) => void (shown.value = await quote(fields))}>
          {children}
        </Form>
      </div>
      {shown.value !== undefined && (
        <Confirm client={client} quote={shown.value} hasReceipt={hasReceipt} onBack={() => (shown.value = undefined)} />
      )}
    </>
  );
}

interface ConfirmProps extends Omit<DialogProps, 'children'> {
  readonly client: NodeClient;
  /** Called each time the dialog opens. */
  readonly quote: () => Quote;
}

/** Like `SpendAction` without the form, for a price that the page has already. */
export function ConfirmAction(props: ConfirmProps) {
  return (
    <DialogButton {...props}>
      <ConfirmOrClose {...props} />
    </DialogButton>
  );
}

function ConfirmOrClose({ client, quote }: ConfirmProps) {
  const [shown] = useState(() => unanswered(client) ?? quote());
  return <Confirm client={client} quote={shown} onBack={useClose()} />;
}

function Confirm(props: {
  readonly client: NodeClient;
  readonly quote: Quote;
  readonly hasReceipt?: boolean;
  readonly onBack: () => void;
}) {
  const { client, quote } = props;
  const state = useSignal<'new' | 'inDoubt' | 'failed'>(isUnanswered(client, quote) ? 'inDoubt' : 'new');
  const receipt = useSignal<string | undefined>(undefined);
  const bill = useRef<HTMLDivElement>(null);
  const act = async (): Promise<string | undefined> => {
    const message = await spend(client, quote).catch((error: unknown) => {
      state.value = isUnanswered(client, quote) ? 'inDoubt' : 'failed';
      throw error;
    });
    // If the owner has hidden the dialog meanwhile, a toast says how it ended.
    return props.hasReceipt === true && bill.current !== null ? void (receipt.value = message) : message;
  };
  const goBack = (): void => {
    forget(client, quote);
    props.onBack();
  };
  const isInDoubt = state.value === 'inDoubt';
  const submit = { new: quote.confirm, inDoubt: isRepeatable(quote) ? 'Try again' : undefined, failed: undefined };
  const facts = Object.entries(quote.facts).map(([name, text = '']) => [name, harmless(text)] as const);
  const { Amount, To } = Object.fromEntries(facts);
  const amount = Amount && <p class="sum">{Amount}</p>;
  if (receipt.value !== undefined)
    return (
      <Result>
        <div class="asked">
          {amount}
          {To && <p class="muted wrap">to {To}</p>}
        </div>
        <p class="receipt wrap" role="status">
          {harmless(receipt.value, 1_500)}
        </p>
      </Result>
    );
  return (
    <Step>
      <Form submit={submit[state.value]} act={act} back={{ text: isInDoubt ? 'Discard' : 'Back', go: goBack }}>
        {isInDoubt && (
          <p class="notice">
            You confirmed this, but the node did not respond, so the funds may have been sent.{' '}
            {isRepeatable(quote) && 'Trying again is safe: the node executes the request only once. '}
            Before you discard the request and start over, check the payments or the wallet.
          </p>
        )}
        {amount && <div class="asked">{amount}</div>}
        <div ref={bill} class="bill">
          <Facts pairs={Object.fromEntries(facts)} />
        </div>
        <Warnings texts={quote.warnings} />
      </Form>
    </Step>
  );
}
