/** Stands for the node of a paywall: it takes whatever the paywall tells it, so that only the app is measured. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';

const INVOICE_PREFIX = 'lnbcrt1';

/** Nobody pays here: an invoice spells out its own secret, in hex. */
export const preimageOf = (invoice: string): string => invoice.slice(INVOICE_PREFIX.length);

interface Reported {
  readonly channel: string;
  readonly capacitySat?: string;
  readonly expiryHeight?: number;
  readonly totalMsat: string;
}

const streamOf = ({ channel, capacitySat = '0', expiryHeight = 3_000, totalMsat }: Reported): object => ({
  channel,
  role: 'payee',
  state: 'open',
  capacitySat,
  paidMsat: totalMsat,
  leftMsat: '0',
  confirmations: 1,
  expiryHeight,
  createdAt: 1_795_000_000,
});

const ANSWERS: Readonly<Record<string, (body: never) => object>> = {
  '/v1/token': () => ({ all: true }),
  '/v1/sales': () => ({ counted: true }),
  '/v1/invoices': () => {
    const createdAt = Math.floor(Date.now() / 1_000);
    const preimage = randomBytes(32);
    return {
      paymentHash: createHash('sha256').update(preimage).digest('hex'),
      invoice: INVOICE_PREFIX + preimage.toString('hex'),
      status: 'open',
      createdAt,
      expiresAt: createdAt + 900,
    };
  },
  '/v1/streams/terms': () => ({
    network: 'regtest',
    blockHeight: 1_000,
    // The generator of secp256k1: any point will do.
    payeePoint: '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798',
    minCapacitySat: '20000',
    leastBlocks: 432,
    mostBlocks: 2_100,
    serviceEndsBlocks: 288,
    confirmations: 1,
  }),
  '/v1/streams/accept': streamOf,
  '/v1/streams/report': ({ streams }: { readonly streams: readonly Reported[] }) => ({
    streams: streams.map(streamOf),
  }),
};

async function bodyOf(request: IncomingMessage): Promise<never> {
  const parts: Uint8Array[] = await request.toArray();
  return JSON.parse(parts.length === 0 ? '{}' : Buffer.concat(parts).toString()) as never;
}

/** Starts the node, and resolves with its address. */
export async function startPaywallNode(): Promise<string> {
  const node = createServer((request, response) => {
    const answer = ANSWERS[request.url ?? ''];
    void bodyOf(request).then((body) =>
      response
        .writeHead(answer === undefined ? 404 : 200, { 'content-type': 'application/json' })
        .end(JSON.stringify(answer?.(body))),
    );
  }).listen(0, '127.0.0.1');
  await once(node, 'listening');
  return `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
}
