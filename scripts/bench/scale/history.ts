/** Gives a node a long past in seconds. It writes through the stores, so it knows nothing of their tables. */
import { join } from 'node:path';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { DATABASE_FILE } from '../../../src/daemon/data-files.ts';
import { Purchases } from '../../../src/lightning/payments/http-records/purchases.ts';
import { livePayment } from '../../../src/lightning/payments/sending/live-payment.ts';
import { CircuitStore } from '../../../src/lightning/payments/storage/circuit-store.ts';
import { InvoiceStore } from '../../../src/lightning/payments/storage/invoice-store.ts';
import { PaymentStore } from '../../../src/lightning/payments/storage/payment-store.ts';
import { paymentsMigrations } from '../../../src/lightning/payments/storage/schema.ts';
import { paidInvoice, paidPart, settledForward, succeededPayment } from './history-rows.ts';

/** A history has so many entries of each kind, by default none. */
export interface History {
  readonly payments?: number;
  readonly invoices?: number;
  readonly forwards?: number;
  /** So many of the payments bought something by HTTP. */
  readonly purchases?: number;
}

/** The entries are spread over 60 days, so that the overview's day, week and month each have a part of them. */
const SPAN_MS = 60 * 86_400_000;
const ROWS_A_COMMIT = 25_000;
const PURCHASE = { url: 'https://shop.example/quote', challenge: 'L402' };

/** Adds settled entries to the database in a data folder. Throws `StorageError` if the node is running. */
export function fillHistory(dataDir: string, history: History): void {
  const { payments = 0, invoices = 0, forwards = 0, purchases = 0 } = history;
  const lock = lockDataFolder(dataDir);
  const database = openDatabase({ path: join(dataDir, DATABASE_FILE) });
  const beganMs = Date.now() - SPAN_MS;
  const write = (count: number, save: (number: number, timeMs: number) => void): void => {
    for (let first = 0; first < count; first += ROWS_A_COMMIT) {
      database.transaction(() => {
        for (let number = first; number < Math.min(count, first + ROWS_A_COMMIT); number++)
          save(number, beganMs + Math.floor((SPAN_MS * number) / count));
      });
    }
  };
  try {
    database.migrate('payments', paymentsMigrations);
    const paymentStore = new PaymentStore(database);
    const bought = new Purchases(database);
    write(payments, (number, timeMs) => {
      const payment = succeededPayment(number, timeMs);
      paymentStore.save(payment, undefined);
      if (number >= purchases) return;
      bought.begin(livePayment(payment), PURCHASE);
      bought.save(payment);
    });
    const invoiceStore = new InvoiceStore(database);
    write(invoices, (number, timeMs) => {
      const invoice = paidInvoice(timeMs);
      invoiceStore.save(invoice, undefined);
      // The store notes the invoice's channel when a part has ended.
      invoiceStore.save(invoice, [paidPart(number)]);
    });
    const circuitStore = new CircuitStore(database);
    write(forwards, (number, timeMs) => circuitStore.save(settledForward(number, timeMs)));
  } finally {
    database.close();
    lock.release();
  }
}
