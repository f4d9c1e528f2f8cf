/** Has what tokens and the connections of wallet apps share: rights, a budget and an expiry. */
import { useSignal } from '@preact/signals';
import { localTime } from '../../../../common/local-time.ts';
import { msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { countField, optionalText, satField, type Fields } from '../../actions/fields.ts';
import { ApiFailure } from '../../api/failure.ts';
import type { Output } from '../../api/types.ts';
import { harmless, satText } from '../../lib/text.ts';
import { Check, Field, FormAction } from '../../ui/action.tsx';
import { Status } from '../../ui/badge.tsx';

type Token = Output<'revoketoken'>;
type Right = Token['can'][number];
type Budget = NonNullable<Token['budget']>;

/** Budgets, relays and deliveries change without an event. */
export const REFRESH_MS = 3_000;

const RIGHTS: Readonly<Record<Right, string>> = {
  invoice: 'create invoices and see their status',
  read: 'see all balances and payments',
  pay: 'spend within a budget',
  refund: 'refund the invoices that it created',
  message: 'send and read mail',
  login: 'sign in at services as this node',
};

const PERIODS: Readonly<Record<Budget['per'], string>> = {
  total: 'in total',
  hour: 'an hour',
  day: 'a day',
  week: 'a week',
  month: 'a month',
};

export function LimitFields({ rights }: { readonly rights: readonly Right[] }) {
  const checks = {
    invoice: useSignal(true),
    read: useSignal(false),
    pay: useSignal(false),
    refund: useSignal(false),
    message: useSignal(false),
    login: useSignal(false),
  };
  return (
    <>
      <Field name="name" label="Name" required hint="Such as phone or shop." />
      <fieldset>
        <legend>Permissions</legend>
        {rights.map((right) => (
          <Check key={right} name={right} state={checks[right]}>
            <strong>{right}</strong>: {RIGHTS[right]}
          </Check>
        ))}
      </fieldset>
      {checks.pay.value && (
        <div class="field-pair">
          <Field name="budgetSat" label="Budget in sat" inputMode="numeric" required hint="Fees count too." />
          <div class="field">
            <label for="field-per">Period</label>
            <select id="field-per" name="per">
              {Object.entries(PERIODS).map(([per, text]) => (
                <option key={per} value={per}>
                  {text}
                </option>
              ))}
            </select>
          </div>
        </div>
      )}
      {checks.message.value && <Field name="topics" label="Topics of its mail" required hint="Comma-separated." />}
      <Field name="days" label="Days until it expires" inputMode="numeric" hint="If empty, it never expires." />
    </>
  );
}

export function limitsOf<Offered extends Right>(fields: Fields, rights: readonly Offered[]) {
  const can = rights.filter((right) => fields[right] !== undefined);
  if (can.length === 0) throw new ApiFailure('invalid_input', 'choose at least one permission');
  return {
    name: fields.name,
    can,
    ...(fields.pay !== undefined && { budgetSat: satField(fields, 'budgetSat'), per: fields.per as Budget['per'] }),
    ...(optionalText(fields, 'days') && { expirySeconds: countField(fields, 'days') * 86_400 }),
  };
}

const budgetText = ({ budgetSat, per }: Budget): string => `${satText(satToMsat(budgetSat))} ${PERIODS[per]}`;

export function ShownOnce({ of: { can, budget } }: { readonly of: Token }) {
  return (
    <p class="notice">
      This is shown only once. Anyone who has it{' '}
      {budget === undefined ? `may ${can.join(' and ')}` : `can spend ${budgetText(budget)}`}.
    </p>
  );
}

export const LIMITS_HEAD = ['Name', 'Permissions', 'Budget', { number: 'Left' }, 'Expires'];

export function LimitCells({ of }: { readonly of: Token }) {
  const { name, can, fullAccess, budget, expiresAt, expired } = of;
  return (
    <>
      <th scope="row" class="long">
        {harmless(name)}
      </th>
      <td>{fullAccess === true ? 'full access' : can.join(', ')}</td>
      <td>{budget === undefined ? '–' : budgetText(budget)}</td>
      <td class="number">{budget && satText(msatOf(budget.leftMsat))}</td>
      <td>
        {expired ? <Status status="expired" /> : expiresAt === undefined ? 'never' : localTime(expiresAt * 1_000)}
      </td>
    </>
  );
}

export function Revoke({ name, revoke }: { readonly name: string; readonly revoke: () => Promise<unknown> }) {
  return (
    <FormAction
      title={`Revoke ${harmless(name)}?`}
      button="Revoke …"
      submit="Revoke"
      isDangerous
      act={() => revoke().then(() => `${name} is revoked`)}
    >
      <p>It stops working at once, and this cannot be undone. Payments already in flight continue.</p>
    </FormAction>
  );
}
