import { RunnelError } from '../../protocols/errors.ts';
import type { Msat } from '../../protocols/units.ts';

/** What the database keeps of a paid invoice after archiving it. Earlier versions kept neither field. */
export interface ArchivedSale {
  readonly paidMsat: Msat | undefined;
  readonly paidAtMs: number | undefined;
}

/**
 * Returns the sale if an error reports an invoice or order as archived, and therefore as paid. Such an error has the
 * same code as the error for an unknown invoice or order. It may come from this process, or through the API.
 */
export function archivedSaleOf(error: unknown): ArchivedSale | undefined {
  if (!(error instanceof RunnelError) || !['invoice_unknown', 'order_unknown'].includes(error.code)) return undefined;
  const { archived, paidMsat, paidAtMs } = error.details as {
    readonly archived?: boolean;
    readonly paidMsat?: Msat | string;
    readonly paidAtMs?: number;
  };
  return archived === true ? { paidMsat: paidMsat === undefined ? undefined : BigInt(paidMsat), paidAtMs } : undefined;
}
