/** A server that answers the one call of lnd which aperture needs to sell: it makes an invoice. */
import { writeFileSync } from 'node:fs';
import { createSecureServer, type Http2SecureServer, type ServerHttp2Stream } from 'node:http2';
import { join } from 'node:path';
import { newMacaroon } from 'macaroon';
import { bytesOf } from '../../../protocols/hex.ts';
import { ownCertificate } from '../../../src/daemon/certificate.ts';

/** Makes an invoice. Its amount is what the tests have aperture ask for. */
export type Sell = () => { readonly invoice: string; readonly paymentHash: string };

/** Makes the server. Writes into the folder what its clients need: `tls.cert` and `invoice.macaroon`. */
export function mockLnd(folder: string, sell: Sell): Http2SecureServer {
  const macaroon = newMacaroon({ identifier: 'invoices', rootKey: new Uint8Array(32), version: 2 });
  writeFileSync(join(folder, 'invoice.macaroon'), macaroon.exportBinary());
  const server = createSecureServer(ownCertificate(folder, ['localhost'], Date.now()));
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    if (path !== '/lnrpc.Lightning/AddInvoice') throw new Error(`aperture calls ${path}`);
    addInvoice(stream, sell);
  });
  return server;
}

/** Answers as gRPC does: a message of protobuf behind its length, and the status in a trailer. */
function addInvoice(stream: ServerHttp2Stream, sell: Sell): void {
  const { invoice, paymentHash } = sell();
  const message = Buffer.concat([field(1, bytesOf(paymentHash)), field(2, Buffer.from(invoice))]);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.concat([head, message]));
}

/** Writes a field of at most 16,383 bytes. */
function field(number: number, content: Uint8Array): Buffer {
  const { length } = content;
  const head = length < 0x80 ? [length] : [(length & 0x7f) | 0x80, length >> 7];
  return Buffer.concat([Buffer.of((number << 3) | 2, ...head), content]);
}
