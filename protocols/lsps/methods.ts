import { z } from 'zod';
import { u16 } from './fields.ts';
import { lsps1Methods } from './lsps1.ts';
import { lsps2Methods } from './lsps2.ts';

/**
 * An LSP refuses unknown parameters, and a client ignores unknown results (bLIP 50, "LSPS Extension And Versioning").
 */
export const lspsMethods = {
  'lsps0.list_protocols': { params: z.strictObject({}), result: z.object({ protocols: z.array(u16) }) },
  ...lsps1Methods,
  ...lsps2Methods,
};

export type LspsMethod = keyof typeof lspsMethods;
export type LspsParams<M extends LspsMethod> = z.output<(typeof lspsMethods)[M]['params']>;
export type LspsResult<M extends LspsMethod> = z.output<(typeof lspsMethods)[M]['result']>;
