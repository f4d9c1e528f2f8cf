import { shop } from './shop.ts';

const { RUNNEL_NODE: node = 'http://127.0.0.1:9737', RUNNEL_TOKEN: token, WEBHOOK_SECRET, PORT = 8080 } = process.env;
if (!WEBHOOK_SECRET) throw new Error('Set WEBHOOK_SECRET to the secret of `runnel webhook create`.');
const app = shop({ node, token }, WEBHOOK_SECRET, (order) => console.log(`One coffee for ${order}`));
app.listen(Number(PORT), '127.0.0.1').on('listening', () => console.log(`Open at http://127.0.0.1:${PORT}`));
