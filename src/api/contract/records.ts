/** Custom records: what a payer sends to the payee beside the money of a spontaneous payment. */
import { z } from 'zod';
import { pastedWord } from '../../common/input/clean.ts';
import { hex, u64 } from '../fields.ts';

const error = 'expected <type>=<value in hex>, such as 7629169=7b7d';

/** The records that a payment takes along. */
export const recordsToSend = z
  .array(
    z
      .string()
      .overwrite(pastedWord)
      .regex(/^[0-9]{1,20}=([0-9a-fA-F]{2})*$/, { error }),
  )
  .optional()
  .meta({
    description:
      'Records for the payee, with commas between them: types from 65536, values in hex, at most 1000 bytes in all',
  });

/** The records that came with a payment. */
export const records = z
  .array(
    z.object({
      type: u64,
      hex,
      text: z.string().optional().meta({ description: 'Value as text, if it is one. A stranger wrote it' }),
    }),
  )
  .optional()
  .meta({ description: 'What the payer sent with a payment without an invoice (custom records)' });

export const keysendMessage = z
  .string()
  .optional()
  .meta({ description: "The payer's message among `records`, if there is one. A stranger wrote it" });
