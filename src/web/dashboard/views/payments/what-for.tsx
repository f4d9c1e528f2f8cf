import { harmless } from '../../lib/text.ts';

/** Behind a longer description, such as the sender of a zap, the cell would cut the note off. */
const ROOM_BEFORE_NOTE = 30;

/** Shows what a payment or an invoice is for, and the owner's label for it. */
export function WhatFor(props: {
  /** A spontaneous payment has no invoice that says what it is for. */
  readonly isKeysend: boolean;
  readonly description: string | undefined;
  readonly label: string | undefined;
  /** The other side wrote this: the payer of an offer, a keysend payment or a zap, or the server of an LNURL. */
  readonly note?: string | undefined;
}) {
  const { isKeysend, description = '', label, note } = props;
  return (
    <td class="long">
      {isKeysend ? 'keysend' : harmless(description, 80)}
      {note !== undefined && description.length > ROOM_BEFORE_NOTE && <br />}
      {note !== undefined && <small title={harmless(note, 1_300)}> note: {harmless(note, 80)}</small>}
      {label !== undefined && <small class="muted"> {harmless(label, 80)}</small>}
    </td>
  );
}
