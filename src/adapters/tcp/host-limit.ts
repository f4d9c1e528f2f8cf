import type { Socket } from 'node:net';
import { hostOf, isThisMachine } from '../../common/runtime/ip-address.ts';

/** Returns a listener that drops the connections which another machine has beyond `max`. */
export function hostLimit(max: number): (socket: Socket) => void {
  const hosts = new Map<Socket, string>();
  return (socket) => {
    const { remoteAddress = '' } = socket;
    if (isThisMachine(remoteAddress)) return;
    const host = hostOf(remoteAddress);
    if ([...hosts.values()].filter((other) => other === host).length >= max) return void socket.destroy();
    hosts.set(socket, host);
    socket.once('close', () => hosts.delete(socket));
  };
}
