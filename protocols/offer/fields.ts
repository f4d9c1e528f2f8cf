/**
 * These tables declare the fields of BOLT 12. Each form repeats the one before it: a request has the offer's fields,
 * and an invoice the request's.
 */
import { blindedPath, blindedPayInfo } from '../onion/blinded-path.ts';
import { MAX_MSAT, type Msat } from '../units.ts';
import { tu32, tu64 } from '../wire/bigsize.ts';
import { checked, restArray, restBytes, struct, u16Bytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { record, type RawRecord, type TlvRecord } from '../wire/tlv.ts';
import { bytes32, curvePoint, signature, u8 } from '../wire/types.ts';

// A byte order mark stays in the text, since a signature covers it.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

/** Reads and writes the rest of a record as text. The text is untrusted, so it must be escaped before it is shown. */
export const utf8: Codec<string> = {
  read(reader) {
    try {
      return decoder.decode(reader.rest());
    } catch (error) {
      throw new WireError('wire_bad_value', 'expected text in UTF-8', {}, { cause: error });
    }
  },
  write: (writer, value) => writer.bytes(encoder.encode(value)),
};

const amountMsat: Codec<Msat> = checked(tu64, (value) => {
  if (value > MAX_MSAT) throw new WireError('wire_bad_value', `expected at most all bitcoin, got ${value} msat`);
});

/** A part of a name of BIP 353 has few characters (BOLT 12, "Requirements for Invoice Requests"). */
const namePart: Codec<string> = checked(
  {
    read: (reader) => String.fromCodePoint(...reader.bytes(u8.read(reader))),
    write(writer, value) {
      u8.write(writer, value.length);
      utf8.write(writer, value);
    },
  },
  (value: string) => {
    if (/[^\w.-]/.test(value)) throw new WireError('wire_bad_value', 'expected only letters, digits and . _ -');
  },
);

/** The payer found the offer under `name@domain`. */
export interface Bip353Name {
  readonly name: string;
  readonly domain: string;
}

/** BOLT 12, "TLV Fields for Offers". */
export const OFFER_FIELDS = {
  offerChains: record(2, restArray(bytes32)),
  offerMetadata: record(4, restBytes),
  offerCurrency: record(6, utf8),
  /** The price of one item is in millisatoshis, or in the smallest unit of `offerCurrency`. */
  offerAmount: record(8, tu64),
  offerDescription: record(10, utf8),
  offerFeatures: record(12, restBytes),
  /** In seconds since 1970. */
  offerAbsoluteExpiry: record(14, tu64),
  offerPaths: record(16, restArray(blindedPath)),
  offerIssuer: record(18, utf8),
  /** Zero means any number of items. */
  offerQuantityMax: record(20, tu64),
  offerIssuerId: record(22, curvePoint),
};

/** BOLT 12, "TLV Fields for `invoice_request`". */
export const REQUEST_FIELDS = {
  invreqMetadata: record(0, restBytes),
  ...OFFER_FIELDS,
  invreqChain: record(80, bytes32),
  invreqAmountMsat: record(82, amountMsat),
  invreqFeatures: record(84, restBytes),
  invreqQuantity: record(86, tu64),
  invreqPayerId: record(88, curvePoint),
  invreqPayerNote: record(89, utf8),
  invreqPaths: record(90, restArray(blindedPath)),
  invreqBip353Name: record(91, struct<Bip353Name>({ name: namePart, domain: namePart })),
  signature: record(240, signature),
};

/** BOLT 12, "Invoices". */
export const INVOICE_FIELDS = {
  ...REQUEST_FIELDS,
  invoicePaths: record(160, restArray(blindedPath)),
  invoiceBlindedPay: record(162, restArray(blindedPayInfo)),
  /** In seconds since 1970. */
  invoiceCreatedAt: record(164, tu64),
  /** In seconds after `invoiceCreatedAt`. */
  invoiceRelativeExpiry: record(166, tu32),
  invoicePaymentHash: record(168, bytes32),
  invoiceAmountMsat: record(170, amountMsat),
  invoiceFallbacks: record(172, restArray(struct({ version: u8, address: u16Bytes }))),
  invoiceFeatures: record(174, restBytes),
  invoiceNodeId: record(176, curvePoint),
};

/** A table of fields gives this type of values. */
export type ValuesOf<Table> = {
  readonly [Name in keyof Table]?: (Table[Name] extends TlvRecord<infer Value> ? Value : never) | undefined;
} & {
  /** Odd records that Runnel does not know are kept, because answers repeat them and signatures cover them. */
  readonly unknownRecords?: readonly RawRecord[] | undefined;
};

/** The named fields are present. */
export type Having<Values, Name extends keyof Values> = Values & {
  readonly [Present in Name]-?: NonNullable<Values[Present]>;
};
