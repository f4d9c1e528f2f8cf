import { startServer } from './server.ts';

const { RUNNEL_NODE: url = 'http://127.0.0.1:9737', RUNNEL_TOKEN: token, PORT: port = '8080' } = process.env;
if (token === undefined) {
  console.error('Set RUNNEL_TOKEN to a token of `runnel token create --can invoice,refund`.');
  process.exit(2);
}
const server = await startServer({ url, token }, Number(port));
console.log(`The shop is open at ${server.url}`);
