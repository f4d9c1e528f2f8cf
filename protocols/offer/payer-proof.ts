/**
 * A payer proof (`lnp1…`) shows that an invoice was paid, and that its maker is the payer. It holds chosen fields of the
 * invoice, hashes in place of the others, the payee's signature, the preimage, and the payer's signature over all that.
 * The format is the one proposed for BOLT 12, as Core Lightning 26.06 has it.
 */
import { equals } from 'uint8arrays/equals';
import { sha256 } from '../crypto/hash.ts';
import { bigsize } from '../wire/bigsize.ts';
import { restArray } from '../wire/codec.ts';
import { record, type RawRecord } from '../wire/tlv.ts';
import { bytes32, signature } from '../wire/types.ts';
import { OfferError } from './errors.ts';
import { INVOICE_FIELDS, utf8, type Having, type ValuesOf } from './fields.ts';
import { Form, isIn, type TypeRanges } from './form.ts';
import { invoiceForm, requireIssuer, type Bolt12Invoice } from './invoice.ts';
import { branch, foldTree, merkleRoot, noncesOf, recordNode, withoutSignatures } from './merkle.ts';
import { requireSignature, signatureHash, type Sign } from './signature.ts';
import { fromText, toText } from './text.ts';

const FIELDS = {
  ...INVOICE_FIELDS,
  proofSignature: record(241, signature),
  proofPreimage: record(1001, bytes32),
  /** Each hidden field has a marker, which gives its place but not its type. */
  proofOmittedTlvs: record(1002, restArray(bigsize)),
  /** These are the hashes of the largest branches that are hidden as a whole. */
  proofMissingHashes: record(1003, restArray(bytes32)),
  /** These are the nonces of the fields that are shown. */
  proofLeafHashes: record(1004, restArray(bytes32)),
  proofNote: record(1005, utf8),
};

const REQUIRED = [
  'invreqPayerId',
  'invoicePaymentHash',
  'invoiceNodeId',
  'signature',
  'proofPreimage',
  'proofMissingHashes',
  'proofLeafHashes',
  'proofSignature',
] as const;

export type PayerProof = Having<ValuesOf<typeof FIELDS>, (typeof REQUIRED)[number]>;

const form = new Form('payer proof', FIELDS);

/** Records of these types come from the invoice. The first record, of type 0, is always hidden and has no marker. */
const INVOICE_TYPES: TypeRanges = [
  [1n, 239n],
  [1_000_000_000n, 3_999_999_999n],
];

const ALWAYS_SHOWN = (['invreqPayerId', 'invoicePaymentHash', 'invoiceFeatures', 'invoiceNodeId'] as const).map(
  (name) => FIELDS[name].type,
);

/** The payer chooses this. */
export interface ProofTerms {
  readonly preimage: Uint8Array;
  /** Fields of these TLV types are shown, beside the keys of payer and payee, the payment hash and the features. */
  readonly shown: readonly bigint[];
  /** Whoever asks for a proof may choose the note, so that an old proof of somebody else does not pass. */
  readonly note?: string | undefined;
}

/** Returns the text of a proof, signed by the key of the invoice's `invreqPayerId`. */
export function writePayerProof(invoice: Bolt12Invoice, terms: ProofTerms, sign: Sign): string {
  const records = withoutSignatures(invoiceForm.records(invoice));
  const isShown = ({ type }: RawRecord): boolean =>
    isIn(INVOICE_TYPES, type) && (ALWAYS_SHOWN.includes(type) || terms.shown.includes(type));
  const nonceOf = noncesOf(records);
  const shown = records.filter(isShown);

  const markers: bigint[] = [];
  let last = 0n;
  for (const each of records.slice(1)) {
    last = isShown(each) ? each.type : last + 1n;
    if (!isShown(each)) markers.push(last);
  }

  const missing: Uint8Array[] = [];
  const nodes = records.map((each) => ({ hash: recordNode(each, nonceOf(each.type)), isHidden: !isShown(each) }));
  foldTree(nodes, (left, right) => {
    if (left.isHidden !== right.isHidden) missing.push((left.isHidden ? left : right).hash);
    return { hash: branch(left.hash, right.hash), isHidden: left.isHidden && right.isHidden };
  });

  const unsigned = {
    ...form.fromRecords(shown),
    signature: invoice.signature,
    proofPreimage: terms.preimage,
    proofOmittedTlvs: markers.length === 0 ? undefined : markers,
    proofMissingHashes: missing,
    proofLeafHashes: shown.map(({ type }) => nonceOf(type)),
    proofNote: terms.note,
  };
  const proofSignature = sign(signatureHash('payer proof', merkleRoot(form.records(unsigned))));
  const text = toText('lnp', form.encode({ ...unsigned, proofSignature }));
  // A wrong key or preimage shows here, and not when somebody else reads the proof.
  readPayerProof(text);
  return text;
}

/** Reads a proof and checks all of it. That needs nothing but the text. */
export function readPayerProof(text: string): PayerProof {
  const proof = form.having(form.decode(fromText('lnp', text)), ...REQUIRED);
  if (!equals(sha256(proof.proofPreimage), proof.invoicePaymentHash)) {
    throw badProof('its preimage does not fit the payment hash');
  }
  const records = form.records(proof);
  requireSignature('invoice', invoiceRoot(proof, records), proof.signature, proof.invoiceNodeId);
  requireSignature('payer proof', merkleRoot(records), proof.proofSignature, proof.invreqPayerId);
  requireIssuer(proof);
  return proof;
}

/** Computes the merkle root of the invoice from the fields that are shown and the hashes of the others. */
function invoiceRoot(proof: PayerProof, records: readonly RawRecord[]): Uint8Array {
  // Only the payer signs the records between the invoice's two ranges.
  const shown = records.filter(({ type }) => type < 240n || type >= 1_000_000_000n);
  if (shown[0]?.type === 0n) throw badProof('it shows invreq_metadata, by which its hidden fields can be guessed');
  const nonces = [...proof.proofLeafHashes];
  const missing = [...proof.proofMissingHashes];
  const take = (hashes: Uint8Array[]): Uint8Array => {
    const hash = hashes.shift();
    if (hash === undefined) throw badProof('it lacks hashes');
    return hash;
  };
  const nodes = [
    ...shown.map((each) => ({ place: each.type, hash: recordNode(each, take(nonces)) })),
    ...[0n, ...markersOf(proof, shown)].map((place) => ({ place, hash: undefined })),
  ].sort((a, b) => (a.place < b.place ? -1 : 1));
  const root = foldTree<Uint8Array | undefined>(
    nodes.map(({ hash }) => hash),
    (left, right) => (left ?? right) && branch(left ?? take(missing), right ?? take(missing)),
  );
  if (root === undefined || nonces.length + missing.length > 0) throw badProof('it has too many hashes');
  return root;
}

/** Returns the markers if each is the lowest that its place allows, so that none tells of a hidden type. */
function markersOf({ proofOmittedTlvs: markers = [] }: PayerProof, shown: readonly RawRecord[]): readonly bigint[] {
  const types = new Set(shown.map(({ type }) => type));
  let previous = 0n;
  for (const marker of markers) {
    const follows = marker === previous + 1n || (marker > previous && types.has(marker - 1n));
    if (!follows || types.has(marker) || !isIn(INVOICE_TYPES, marker)) {
      throw badProof(`the marker ${marker} of a hidden field is out of place`);
    }
    previous = marker;
  }
  return markers;
}

const badProof = (reason: string): OfferError =>
  new OfferError('bolt12_bad_proof', `The payer proof proves nothing: ${reason}.`);
