/** One instance of a paid app on PostgreSQL. It prints its address. `/hang` prints a line and answers on SIGUSR2. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { paywall } from 'runnel/paywall';

const { NODE: node, TOKEN: token, STORE: store } = process.env;
const challengesPerMinute = { perClient: 10_000, inAll: 10_000 };
const pay = paywall({ node, token, store, challengesPerMinute, onProblem: () => {} });
const server = createServer(
  pay.http({ msat: 250n }, async (request, response) => {
    if (request.url === '/hang') {
      const woken = once(process, 'SIGUSR2');
      process.stdout.write('hanging\n');
      await woken;
    }
    response.end(String(process.pid));
  }),
);
await pay.ready();
server.listen(0, '127.0.0.1', () => process.stdout.write(`http://127.0.0.1:${server.address().port}\n`));
process.stdin.resume().on('end', () => process.exit());
