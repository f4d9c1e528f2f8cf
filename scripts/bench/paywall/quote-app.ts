/** The app that `test/e2e/streams.test.ts` puts under load. A real node takes its money. */
import Fastify from 'fastify';
import { paywall } from '../../../src/sdk/paywall/paywall.ts';
import { serveParent } from './app-process.ts';

const [, , folder = '', node = '', token = '', priceMsat = ''] = process.argv;

// The test kills the node on purpose, and checks the money by itself.
const pay = paywall({ node, token, folder, onProblem: () => {} });
const app = Fastify();
let served = 0;
app.get(
  '/quote',
  pay.fastify({ msat: BigInt(priceMsat) }, async () => ({ number: ++served })),
);
app.get('/served', async () => served);
await serveParent(app);
