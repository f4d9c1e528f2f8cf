import { z } from 'zod';

/** Describes an error in an answer's body. */
export const errorBody = z
  .object({
    code: z.string().meta({ description: 'Stable, machine-readable error code' }),
    message: z.string().meta({ description: 'Human-readable description of the error' }),
    details: z.record(z.string(), z.unknown()),
    hint: z.string().optional().meta({ description: 'What to do next' }),
  })
  .meta({ id: 'Error' });
export type ErrorBody = z.output<typeof errorBody>;
