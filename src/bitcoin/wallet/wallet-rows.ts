/** Checks and decodes the rows of the wallet's tables. */
import type { Transaction } from 'bitcoinjs-lib';
import { isSigned, plainRows, RowReader } from '../../common/storage/row-reader.ts';
import { storedTransaction, type RawTransaction } from '../chain/stored-transaction.ts';
import type { AddressChain, AddressPath } from '../keys/signer-api.ts';

/** The wallet's four chains of addresses. */
export const CHAINS: readonly AddressChain[] = [
  { chain: 0 },
  { chain: 1 },
  { chain: 0, isTaproot: true },
  { chain: 1, isTaproot: true },
];

/** The column `chain` is this much higher for BIP86. No single flipped bit turns one account into the other. */
const TAPROOT_OFFSET = 860;

export const chainColumn = ({ chain, isTaproot }: AddressChain): number => (isTaproot ? TAPROOT_OFFSET : 0) + chain;

export const pathOfRow = ({ chain, address_index: index }: { chain: number; address_index: number }): AddressPath =>
  chain < TAPROOT_OFFSET
    ? { chain: chain as 0 | 1, index }
    : { chain: (chain - TAPROOT_OFFSET) as 0 | 1, index, isTaproot: true };

export interface OutputKey {
  readonly txid: string;
  readonly output_index: number;
}

/** The wallet does not spend or count a damaged output. A restore from the seed finds the output again. */
export const outputRows = <Row extends OutputKey>(): RowReader<Row, Row> =>
  plainRows<Row>('wallet_outputs', ['txid', 'output_index'], {
    chain: (chain: number) => CHAINS.some((each) => chainColumn(each) === chain),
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
