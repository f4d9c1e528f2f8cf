/** Renders restricted tokens for people. */
import { formatMsat } from '../../common/amounts.ts';
import { table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { satCell } from './cells.ts';

export function renderTokens({ tokens }: Output<'tokens'>): string {
  return table(
    ['NO.', 'NAME', 'PERMISSIONS', 'BUDGET', 'PER', 'LEFT', 'EXPIRES'],
    tokens.map(({ id, name, can, fullAccess, budget, topics, expiresAt, expired }) => [
      id,
      name,
      fullAccess === true
        ? 'full access'
        : can.map((right) => (right === 'message' ? `message (${topics?.join(' ')})` : right)).join(', '),
      satCell(budget?.budgetSat),
      budget?.per,
      budget && formatMsat(budget.leftMsat),
      expired ? 'has expired' : (time(expiresAt) ?? 'never'),
    ]),
    'No restricted tokens; `runnel token create --can read` makes one.',
  );
}

export const renderRevoked = ({ name }: Output<'revoketoken'>): string => `The token ${name} is revoked.`;

/** Completes "the app may". */
export function allowanceText({ can, budget }: Pick<Output<'revoketoken'>, 'can' | 'budget'>): string {
  const period = budget?.per === 'total' ? 'in total' : `per ${budget?.per}`;
  const words: Readonly<Record<string, string>> = {
    read: 'see all transactions',
    invoice: 'receive',
    pay: `spend ${satCell(budget?.budgetSat)} ${period}`,
  };
  return can.map((right) => words[right]).join(' and ');
}
