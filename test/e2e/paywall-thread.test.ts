import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { formatPaymentCredential, parsePaymentCredential } from '../../protocols/http402/payment-scheme.ts';
import { openStream } from '../../scripts/bench/streams/stream-payer.ts';
import { startApp } from '../harness/paywall/compiled-app.ts';

function forge(authorization: string): string {
  const credential = parsePaymentCredential(authorization)!;
  return formatPaymentCredential({ ...credential, payload: { ...credential.payload, totalMsat: '900000000' } });
}

it('serves exactly the signed requests of a burst, which a thread checks', async () => {
  const app = await startApp('paywall-app');
  onTestFinished(() => app.stop());
  const url = new URL('/sat', app.url);
  const sign = await openStream(url);
  const statuses = Array.from({ length: 60 }, (_, index) => (index % 7 === 3 ? '402' : '200'));
  const requests = statuses.map((status, index) => {
    const connection = index === statuses.length - 1 ? 'close' : 'keep-alive';
    const authorization = status === '200' ? sign() : forge(sign());
    return `GET /sat HTTP/1.1\r\nHost: ${url.host}\r\nConnection: ${connection}\r\nAuthorization: ${authorization}\r\n\r\n`;
  });
  // Requests in one write arrive in one turn of the app's event loop.
  const socket = connect(Number(url.port), url.hostname);
  socket.write(requests.join(''));
  expect((await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(statuses);
});
