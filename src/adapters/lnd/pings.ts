import type { Socket } from 'node:net';

/**
 * Pings a client while its connection lasts, which keeps a proxy from closing a quiet stream, and drops a client that
 * has vanished. Any byte counts as an answer. `isHeldUp` tells that the ping or its answer may wait behind other data.
 */
export function keepPinging(
  socket: Socket,
  { intervalMs, waitMs }: { readonly intervalMs: number; readonly waitMs: number },
  ping: () => void,
  isHeldUp: () => boolean = () => false,
): void {
  let wait: NodeJS.Timeout | undefined;
  const interval = setInterval(() => {
    const [before, wasHeldUp] = [socket.bytesRead, isHeldUp()];
    const judge = (): void => void (socket.bytesRead > before || wasHeldUp || isHeldUp() || socket.destroy());
    // Timers run before sockets are read, so a process that was busy has not seen the answer yet.
    wait = setTimeout(() => setImmediate(judge), waitMs).unref();
    ping();
  }, intervalMs).unref();
  socket.once('close', () => {
    clearInterval(interval);
    clearTimeout(wait);
  });
}
