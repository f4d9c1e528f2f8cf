/**
 * A paid app as three workers of node:cluster on one folder, each answering with its process id. The primary prints the
 * address, and replaces a worker that dies.
 */
import cluster from 'node:cluster';
import { createServer } from 'node:http';
import { paywall } from 'runnel/paywall';

const WORKERS = 3;

if (cluster.isPrimary) {
  let listening = 0;
  cluster.on('listening', (_worker, { port }) => {
    if (++listening === WORKERS) process.stdout.write(`http://127.0.0.1:${port}\n`);
  });
  cluster.on('exit', () => cluster.fork());
  for (let worker = 0; worker < WORKERS; worker++) cluster.fork();
} else {
  const { NODE: node, TOKEN: token, FOLDER: folder } = process.env;
  const pay = paywall({ node, token, folder });
  const quote = pay.http({ msat: 250n }, (_request, response) => {
    // The primary hands out connections, so each request gets a new one.
    response.setHeader('connection', 'close').end(String(process.pid));
  });
  createServer(quote).listen(0, '127.0.0.1');
}
