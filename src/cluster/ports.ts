import { randomInt } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { RunnelError } from '../../protocols/errors.ts';

/**
 * These ports are below those that the system gives to programs that ask for any port (from 32768 on Linux). So a free
 * port stays free for a while.
 */
const [LOWEST, HIGHEST] = [10_000, 32_000];
const ATTEMPTS_PER_PORT = 100;

/** The ports that were returned last. Their processes may not listen yet, or may be down for a while. */
const promised: number[] = [];
const MAX_PROMISED = 2_000;

/** Returns different ports of 127.0.0.1 that are free now. Throws `RunnelError` if there are too few. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  for (let attempt = 0; attempt < count * ATTEMPTS_PER_PORT && ports.size < count; attempt++) {
    const port = randomInt(LOWEST, HIGHEST + 1);
    if (promised.includes(port)) continue;
    if (promised.push(port) > MAX_PROMISED) promised.shift();
    if (await isPortFree(port)) ports.add(port);
  }
  if (ports.size === count) return [...ports];
  throw new RunnelError('no_ports', `expected ${count} free ports from ${LOWEST} to ${HIGHEST}, found ${ports.size}`);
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
