// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { derivePublicKey } from '../../../machines/commitment/keys.ts';
/** Rows of stream channels, and the parts of a node around them, without a node. */
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import { outpointKey } from '../../../src/bitcoin/sweep/sweep.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { marginsOf } from '../../../src/lightning/streams/margins.ts';
import { PeerLink } from '../../../src/lightning/streams/peers/peer-link.ts';
import { Streams } from '../../../src/lightning/streams/streams.ts';
import { VoucherSigner } from '../../../src/lightning/streams/voucher-signer.ts';

const keyOf = (byte) => secp256k1.publicKey(new Uint8Array(32).fill(byte));
export const PAYER_SECRET = new Uint8Array(32).fill(2);
export const PAYEE_POINT = keyOf(1);
export const PEER = hexOf(keyOf(4));
export const OTHER_PEER = hexOf(keyOf(5));
export const SALT = new Uint8Array(16);
export const outpointAt = (outputIndex) => ({ txid: new Uint8Array(32).fill(1), outputIndex });
/** 99,646 sat of this channel can be paid. */
export const TERMS = {
  outpoint: outpointAt(0),
  capacitySat: 100_000n,
  expiryHeight: 3_000,
  payeeKey: derivePublicKey(PAYEE_POINT, SALT),
  payerKey: keyOf(2),
  refundKey: keyOf(3),
};
export const STREAM_CHANNEL = outpointKey(TERMS.outpoint);
export const voucherOf = (totalMsat, terms = TERMS) => new VoucherSigner(terms, PAYER_SECRET).sign(totalMsat);
export const forgedVoucher = (totalMsat) => ({ totalMsat, signature: voucherOf(77_000n).signature });

const common = {
  channelIndex: 0,
  terms: TERMS,
  payeeSalt: SALT,
  state: 'open',
  data: {},
  createdAtMs: 0,
  openedAtHeight: 990,
  confirmedHeight: 991,
};
export const payerRow = (more = {}) => ({ ...common, role: 'payer', payee: PEER, funding: { feeSat: 200n }, ...more });
export const payeeRow = (more = {}) => ({
  ...common,
  role: 'payee',
  shop: PEER,
  voucher: voucherOf(5_000n),
  paidAtHeight: 995,
  wasOpen: true,
  isAgreed: false,
  ...more,
});

/** Has the margins of mainnet. No test may give a chart an event that it does not expect. */
export const STEPS = {
  margins: marginsOf('main'),
  irrevocableDepth: 100,
  onUnexpected(_stream, event) {
    throw new Error(`unexpected: ${event}`);
  },
};

/** Returns `Streams` with these rows, and a dispatcher whose turns begin a moment later. */
export function streamParts(rows = [], steps = STEPS) {
  const store = { live: () => rows, save() {}, remove() {} };
  const streams = new Streams({ ...steps, store });
  const dispatcher = {
    async inTurn(work) {
      await dispatcher.beforeTurn?.();
      const result = work();
      streams.persist();
      streams.committed();
      return result;
    },
  };
  const sent = [];
  const peers = { isUp: () => true, send: (nodeId, [bytes]) => sent.push({ nodeId, ...decodeMessage(bytes) }) };
  let nextIndex = rows.length;
  const channels = {
    takeIndex: () => nextIndex++,
    get nextIndex() {
      return nextIndex;
    },
  };
  return {
    streams,
    dispatcher,
    sent,
    peers,
    channels,
    link: new PeerLink(peers),
    clock: new VirtualClock(),
    peerLog: () => undefined,
  };
}

/** Returns the code of the error with which a promise rejects, or else `ok`. */
export const outcomeCode = (promise) =>
  promise.then(
    () => 'ok',
    (error) => error.code ?? error.message,
  );
