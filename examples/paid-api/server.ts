/** An API that costs something. README.md says how to run it. */
import Fastify from 'fastify';
import { paywall } from 'runnel/paywall';
import { addRoutes } from './routes.ts';

const { RUNNEL_NODE = 'http://127.0.0.1:9737', RUNNEL_TOKEN = '', PORT = '8080' } = process.env;

// Only this machine reaches the server. Other machines come through nginx.conf.
const pay = paywall({ node: RUNNEL_NODE, token: RUNNEL_TOKEN, name: 'weather', behindProxy: true });
const app = Fastify({ logger: true });
// Browsers ask with OPTIONS before a page of another site may pay. The plugin answers that.
await app.register(pay.fastifyPlugin);
addRoutes(app, pay);
await app.listen({ port: Number(PORT) });
