import type { Socket } from 'node:net';
import { tcp } from '@libp2p/tcp';
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import type { Detours } from '../../tcp/detours.ts';

/** A private part of libp2p's TCP transport. It has no public way to make a dial's socket. */
interface InsideTcp {
  _connect(address: Multiaddr, options: unknown): Promise<Socket>;
}

/** Returns libp2p's TCP transport, whose dials take the detours if there are any. */
export function detouredTcp(detours: Detours | undefined): ReturnType<typeof tcp> {
  if (detours === undefined) return tcp();
  return (components) => {
    const transport = tcp()(components);
    const inside = transport as unknown as InsideTcp;
    const connect = inside._connect.bind(inside);
    inside._connect = (address, options) => {
      const [host = '', port] = address.getComponents().map(({ value }) => value);
      return detours.dial(host, Number(port), (toHost, toPort) =>
        connect(toPort === Number(port) ? address : multiaddr(`/ip4/${toHost}/tcp/${toPort}`), options),
      );
    };
    return transport;
  };
}
