import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { RunnelError } from '../../../protocols/errors.ts';
import { range } from './topology.ts';

/**
 * These ports are below those that the system gives to programs that ask for any port (from 32768 on Linux). So a free
 * port stays free for a while. They are above 10080, the highest port that `fetch` and browsers refuse.
 */
const [LOWEST, HIGHEST] = [10_100, 32_000];
const ATTEMPTS_PER_PORT = 100;

/**
 * A process hands out ports only from blocks that it has claimed. Otherwise two clusters could choose the same port,
 * since a node does not listen at once, and may be down for a while. The claim is a UDP socket on the block's first port:
 * it is in no TCP server's way, and ends with its process.
 */
const BLOCK_PORTS = 50;
/** Beyond this many claims, a process gives up its oldest. */
const MAX_CLAIMS = 40;
const claims: Socket[] = [];
/** These ports of claimed blocks were not handed out yet. */
const unused: number[] = [];

/** Returns different ports of 127.0.0.1 that are free now. Throws `RunnelError` if there are too few. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let attempt = 0; attempt < count * ATTEMPTS_PER_PORT && ports.length < count; attempt++) {
    const port = unused.shift();
    if (port === undefined) await addBlock();
    else if (await isPortFree(port)) ports.push(port);
  }
  if (ports.length === count) return ports;
  throw new RunnelError('no_ports', `expected ${count} free ports from ${LOWEST} to ${HIGHEST}, found ${ports.length}`);
}

/** Keeps `freePorts` of all processes away from ports that were chosen earlier, unless their blocks are claimed already. */
export async function reservePorts(ports: readonly number[]): Promise<void> {
  for (const first of new Set(ports.map(blockOf))) await claim(first);
}

const blockOf = (port: number): number => port - (port % BLOCK_PORTS);

async function addBlock(): Promise<void> {
  const first = blockOf(randomInt(LOWEST, HIGHEST));
  if (await claim(first)) unused.push(...range(first, first + BLOCK_PORTS));
}

/** Returns false if the block has been claimed before, also by this process. */
async function claim(first: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  try {
    await once(socket.bind({ address: '127.0.0.1', port: first, exclusive: true }), 'listening');
  } catch (error) {
    socket.close();
    // A machine that forbids UDP has no claims, and its clusters must still start.
    return (error as NodeJS.ErrnoException).code !== 'EADDRINUSE';
  }
  if (claims.push(socket) > MAX_CLAIMS) claims.shift()?.close();
  return true;
}

export async function isPortFree(port: number): Promise<boolean> {
  try {
    await close(await listen(port));
    return true;
  } catch {
    return false;
  }
}

/** Throws `RunnelError` if another program has the port that an option names. */
export async function assertPortFree(port: number, option: string): Promise<void> {
  if (await isPortFree(port)) return;
  throw new RunnelError('no_ports', `port ${port} is in use: choose another ${option}, or leave it out`);
}

function listen(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
