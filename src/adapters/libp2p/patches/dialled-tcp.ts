import type { Socket } from 'node:net';
import { tcp } from '@libp2p/tcp';
import { CODE_DNS4, CODE_DNS6, CODE_DNSADDR, CODE_P2P, type Multiaddr } from '@multiformats/multiaddr';
import type { Dialer } from '../../tcp/dialer.ts';
import { onionTargetOf } from '../tor-addresses.ts';

/** A private part of libp2p's TCP transport. It has no public way to make a dial's socket. */
interface InsideTcp {
  _connect(address: Multiaddr, options: { readonly signal: AbortSignal }): Promise<Socket>;
}

const FAMILIES: Readonly<Record<number, number>> = { [CODE_DNS4]: 4, [CODE_DNS6]: 6 };

/** Returns libp2p's TCP transport, whose sockets come from the dialer. It also dials `/onion3/<name>:<port>`. */
export function dialledTcp(dialer: Dialer): ReturnType<typeof tcp> {
  return (components) => {
    const transport = tcp()(components);
    const tcpAmong = transport.dialFilter.bind(transport);
    transport.dialFilter = (addresses) => [
      ...tcpAmong(addresses),
      ...addresses.filter((address) => onionTargetOf(address) !== undefined || isUnresolved(address)),
    ];
    (transport as unknown as InsideTcp)._connect = async (address, { signal }) => {
      if (isUnresolved(address)) throw new Error('/dnsaddr needs a DNS query outside of Tor: use /dns or /onion3');
      const [host, port] = address.getComponents();
      const target = onionTargetOf(address) ?? { host: host?.value ?? '', port: Number(port?.value) };
      const socket = await dialer.dial(target, { signal, direct: { family: FAMILIES[host?.code ?? 0] ?? 0 } });
      return socket.setKeepAlive(true);
    };
    return transport;
  };
}

/** libp2p passes on a `/dnsaddr` that it may not resolve. It is taken here only to say why it is not dialled. */
function isUnresolved(address: Multiaddr): boolean {
  const [first, ...rest] = address.getComponents();
  return first?.code === CODE_DNSADDR && rest.every(({ code }) => code === CODE_P2P);
}
