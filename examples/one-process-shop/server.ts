/** A shop and its Lightning node in one process. README.md says how to run it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { openNode } from 'runnel/node';
import { paywall } from 'runnel/paywall';

// The file lightning/runneld.toml names network and chain. The API port lets the owner use `runnel` and the dashboard.
const node = await openNode({
  dataDir: './lightning',
  apiPort: 0,
  onProgress: (text) => console.log(`The node ${text}`),
});
const pay = paywall({ node, name: 'quotes' });
const server = createServer(pay.http({ msat: 1_000n }, (_request, response) => void response.end('Time is money.\n')));
await once(server.listen(Number(process.env.PORT ?? 8080), '127.0.0.1'), 'listening');
console.log(`The shop is at http://127.0.0.1:${(server.address() as AddressInfo).port}`);

// `closed` resolves after `runnel stop`. It rejects if the node fails, which ends the shop with the reason.
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM'), node.closed]);
await once(server.close(), 'close');
// The paywall reports its last sales to the node, so it is closed first.
await pay.close();
await node.close();
