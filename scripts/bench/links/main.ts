/** Measures the proxy of links between two sockets of this process, against the same two without it. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { LinkProxy } from '../../../src/devnet/cluster/links/link-proxy.ts';
import { LinkPlan } from '../../../src/devnet/link-shaping/plan.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';

/** An `update_add_htlc` has about this size. */
const MESSAGE = Buffer.alloc(1_452);
const LATENCY_MS = 5;
const BULK = Buffer.alloc(64 * 1024 * 1024);

const rounds = countArgument(process.argv[2], 2_000, 'the number of round trips');
const echo = createServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket));
await once(echo.listen(0, '127.0.0.1'), 'listening');
const echoPort = (echo.address() as AddressInfo).port;
const plan = new LinkPlan(() => ['alice', 'bob']);
const proxy = new LinkProxy(plan, () => 'bob');

/** Returns half the time of each of so many round trips, in milliseconds. */
async function timesOf(port: number, message: Buffer, count: number): Promise<number[]> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await once(socket, 'connect');
  const times: number[] = [];
  let onData = (): void => {};
  socket.on('data', () => onData());
  while (times.length < count) {
    const startMs = performance.now();
    await new Promise<void>((resolve) => {
      onData = () => socket.bytesRead === (times.length + 1) * message.length && resolve();
      socket.write(message);
    });
    times.push((performance.now() - startMs) / 2);
  }
  socket.destroy();
  return times;
}

const proxyPort = await proxy.portFor('alice', echoPort);
const rows = [['one way', 'median ms', '99% ms', 'added ms', 'MB/s']];
let directMs: number | undefined;
for (const [name, port, latencyMs] of [
  ['direct', echoPort, 0],
  ['proxy', proxyPort, 0],
  [`proxy, latency ${LATENCY_MS} ms`, proxyPort, LATENCY_MS],
] as const) {
  plan.shapeAll({ latencyMs });
  const times = await timesOf(port, MESSAGE, latencyMs > 0 ? Math.ceil(rounds / 10) : rounds);
  const [bulkMs = 0] = await timesOf(port, BULK, 1);
  const medianMs = percentile(times, 50);
  directMs ??= medianMs;
  const figures = [medianMs, percentile(times, 99), medianMs - directMs - latencyMs].map((ms) => ms.toFixed(3));
  rows.push([name, ...figures, (BULK.length / 1_000 / (2 * bulkMs)).toFixed(0)]);
}
console.log(table(rows));
proxy.close();
echo.close();
