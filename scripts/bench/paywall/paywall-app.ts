/**
 * The app that `scripts/benchmark paywall` and `scripts/benchmark streams` measure: each handler for free, and for money that
 * is on disk.
 */
import Fastify from 'fastify';
import { paywall } from '../../../src/sdk/paywall/paywall.ts';
import { serveParent } from './app-process.ts';
import { WORK_MICROS, workOf } from './handler-work.ts';
import { startPaywallNode } from './paywall-node.ts';

const [, , folder = '', store] = process.argv;

const pay = paywall({
  node: await startPaywallNode(),
  token: '00'.repeat(32),
  ...(store === undefined ? { folder } : { store }),
  challengesPerMinute: { perClient: 10_000, inAll: 10_000 },
  maxCreditMsat: 1_000_000_000_000n,
  creditMsat: 1_000_000_000_000n,
});
const app = Fastify();
const quote = async (): Promise<object> => ({ symbol: 'BTC', price: 42 });
app.get('/free', quote);
app.get('/paid', pay.fastify({ msat: 250n }, quote));
// At this price, each request through a stream channel takes a signature of its own.
app.get('/sat', pay.fastify({ msat: 1_000n }, quote));
for (const micros of WORK_MICROS) {
  const work = workOf(micros);
  const busyQuote = async (): Promise<object> => ({ digest: work(), symbol: 'BTC', price: 42 });
  app.get(`/free/${micros}`, busyQuote);
  app.get(`/sat/${micros}`, pay.fastify({ msat: 1_000n }, busyQuote));
}
await serveParent(app);
