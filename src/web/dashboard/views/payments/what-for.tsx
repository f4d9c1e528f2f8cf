import { harmless } from '../../lib/text.ts';

/** Shows what a payment or an invoice is for, and the owner's label for it. */
export function WhatFor(props: {
  /** A spontaneous payment has no invoice that says what it is for. */
  readonly isKeysend: boolean;
  readonly description: string | undefined;
  readonly label: string | undefined;
  /** The payer of an offer wrote this. */
  readonly payerNote?: string | undefined;
}) {
  const { isKeysend, description = '', label, payerNote } = props;
  return (
    <td class="long">
      {isKeysend ? 'keysend' : harmless(description, 80)}
      {payerNote !== undefined && <small> note: {harmless(payerNote, 80)}</small>}
      {label !== undefined && <small class="muted"> {harmless(label, 80)}</small>}
    </td>
  );
}
