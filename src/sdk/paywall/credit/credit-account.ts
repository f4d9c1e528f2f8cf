import type { CreditState } from '../../../../machines/credit/credit.machine.ts';
import type { Refund } from '../../../../machines/credit/credit.ts';
import type { Meter } from '../../../../machines/credit/meter.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { Account } from './account.ts';

/** What a row of the table `credits` holds beside the amounts. */
export interface CreditTerms {
  readonly state: CreditState;
  /** The last refund, or the one that is under way. */
  readonly refund: Refund | undefined;
  /** The payer's invoice for what is left, if it gave one ahead. */
  readonly returnInvoice: string | undefined;
}

export const NEW_CREDIT: CreditTerms = { state: 'open', refund: undefined, returnInvoice: undefined };

/** What Lightning payments have bought. Its id has 32 bytes, and its meter counts refunds as spent. */
export class CreditAccount extends Account {
  terms: CreditTerms;

  constructor(id: string, terms: CreditTerms, meter: Meter) {
    super(id, meter);
    this.terms = terms;
  }

  topUp(amountMsat: Msat): void {
    this.authorize(this.authorizedMsat + amountMsat);
  }

  override write(database: Pick<Database, 'run'>, spentMsat: Msat): void {
    database.run('UPDATE credits SET spent_msat = spent_msat + ? WHERE id = ?', spentMsat, bytesOf(this.id));
  }
}
