/** Checks and decodes the rows of the wallet's tables. */
import type { Transaction } from 'bitcoinjs-lib';
import { isSigned, plainRows, RowReader } from '../../common/storage/row-reader.ts';
import { storedTransaction, type RawTransaction } from '../chain/stored-transaction.ts';

export interface OutputKey {
  readonly txid: string;
  readonly output_index: number;
}

/** The wallet does not spend or count a damaged output. A restore from the seed finds the output again. */
export const outputRows = <Row extends OutputKey>(): RowReader<Row, Row> =>
  plainRows<Row>('wallet_outputs', ['txid', 'output_index'], {
    chain: (chain: number) => chain === 0 || chain === 1,
  } as never);

export const frozenRows: RowReader<OutputKey, OutputKey> = plainRows<OutputKey>('wallet_frozen', [
  'txid',
  'output_index',
]);

/** Only the wallet's own transactions are stored whole. */
export const rawRows = new RowReader<
  Pick<RawTransaction, 'txid'> & { raw: Uint8Array | null; conflict_height?: number },
  Transaction | null
>({
  table: 'wallet_transactions',
  key: ['txid'],
  formats: { conflict_height: isSigned },
  decode: ({ txid, raw }) => raw && storedTransaction({ txid, raw }),
});

export const parentRows = new RowReader<RawTransaction, Transaction>({
  table: 'wallet_parents',
  key: ['txid'],
  decode: storedTransaction,
});
