/** Defines the recipients of a withdrawal to several addresses. */
import { z } from 'zod';
import { bitcoinAddress, sat } from '../fields.ts';

/** Their outputs weigh at most 172,000 of a standard transaction's 400,000, which leaves room for over 800 inputs. */
export const MAX_RECIPIENTS = 1_000;
/** Leaves room for indented JSON, and for the chosen UTXOs. */
export const RECIPIENTS_BODY_BYTES: number = MAX_RECIPIENTS * 256;

export const recipients = z
  .array(z.strictObject({ address: bitcoinAddress, amountSat: sat }))
  .min(1, 'expected at least one recipient')
  .max(MAX_RECIPIENTS, `expected at most ${MAX_RECIPIENTS} recipients in one transaction: split the list`)
  .superRefine((list, { addIssue }) => {
    // A repeated address is usually a row that was pasted twice. Bitcoin Core's `sendmany` refuses it too.
    const seen = new Set<string>();
    for (const [index, { address }] of list.entries()) {
      const message = `expected each address once, got ${address} again: remove it, or add up its amounts`;
      if (seen.has(address)) addIssue({ code: 'custom', path: [index, 'address'], message });
      seen.add(address);
    }
  })
  .meta({ description: 'Addresses to pay in one transaction, each with its amount; at most 1,000' });
