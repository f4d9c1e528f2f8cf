import { Resolver } from 'node:dns/promises';
import { nodeOfHostname } from '../../../protocols/gossip/dns-seed.ts';
import { fromHostPort, toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { Candidate, PeerSources } from '../../lightning/discovery/peer-sources.ts';
import type { PublicNetwork } from '../../lightning/discovery/public-networks.ts';
import { messageOf, NetworkError } from '../../lightning/network/errors.ts';
import { isPublicAddress } from '../lightning-address/public-address.ts';
import type { Dialer } from '../tcp/dialer.ts';

/** A query has this long in all, however many resolvers the system names. */
const QUERY_MS = 10_000;
/** An announcement has room for hundreds of addresses, with which its maker could have the node scan a host. */
const MAX_ANNOUNCED = 8;

/** Finds Lightning nodes through the system's resolver. In Tor's strict mode it makes no query. */
export class DnsSources implements PeerSources {
  readonly seeds: readonly string[];
  readonly builtIn: readonly Candidate[];
  readonly #dialer: Dialer;
  readonly #servers: readonly string[] | undefined;

  /** `servers` replace the system's resolvers. */
  constructor({ seeds, nodes }: PublicNetwork, dialer: Dialer, servers?: readonly string[]) {
    // Tor resolves no SRV records, and only those carry a node id.
    this.seeds = dialer.isStrict ? [] : seeds;
    this.builtIn = nodes.flatMap((text) => {
      const [nodeId, hostPort = ''] = text.split('@');
      return candidateOf(nodeId, hostPort);
    });
    this.#dialer = dialer;
    this.#servers = servers;
  }

  /** A seed answers under its root domain and under the alias that lnd asks for (BOLT 10, "Policies"). */
  async askSeed(seed: string, signal: AbortSignal): Promise<readonly Candidate[]> {
    const ask = (name: string) => this.#query(signal, (resolver) => resolver.resolveSrv(name));
    const records = await ask(seed).catch(() => ask(`_nodes._tcp.${seed}`));
    return records.flatMap(({ name, port }) => candidateOf(nodeOfHostname(name), `${name}:${port}`));
  }

  async resolve(address: NodeAddress, signal: AbortSignal): Promise<readonly NodeAddress[]> {
    if (this.#dialer.isStrict) return [address];
    const { host, port } = address;
    const ipv4 = await this.#query(signal, (resolver) => resolver.resolve4(host)).catch(() => []);
    if (ipv4.length > 0) return ipv4.map((ip) => ({ type: 'ipv4', host: ip, port }));
    const ipv6 = await this.#query(signal, (resolver) => resolver.resolve6(host)).catch((cause: unknown) => {
      throw new NetworkError('peer_unreachable', `could not look up ${host}: ${messageOf(cause)}`, { host }, { cause });
    });
    return ipv6.map((ip) => ({ type: 'ipv6', host: ip, port }));
  }

  /** A stranger must not make the node dial into its own network. Tor's exits refuse a name that leads into one. */
  mayDial({ type, host, port }: NodeAddress): boolean {
    if (port === 0) return false;
    if (type === 'dns') return this.#dialer.isStrict;
    return type === 'tor_v3' ? this.#dialer.hasTor : isPublicAddress(host);
  }

  /**
   * Yields those of a node's announced addresses that may be dialled, with a hostname replaced by its IP addresses.
   * Throws `NetworkError` if the node announces only others.
   */
  async *dialable(announced: readonly string[]): AsyncGenerator<string, void> {
    let count = 0;
    for (const address of announced.flatMap((text) => fromHostPort(text) ?? [])) {
      const all =
        address.type === 'dns' ? await this.resolve(address, AbortSignal.timeout(QUERY_MS)).catch(() => []) : [address];
      // The dialer tells the owner of a node without Tor what an onion address needs.
      for (const each of all.filter((one) => one.type === 'tor_v3' || this.mayDial(one))) {
        yield toHostPort(each);
        if (++count >= MAX_ANNOUNCED) return;
      }
    }
    if (count > 0 || announced.length === 0) return;
    const advice = 'give one with `runnel connect <node id>@<host>:<port>`';
    throw new NetworkError('peer_unreachable', `the node's announcement leads to no public address: ${advice}`);
  }

  /** Each query has a new resolver, which reads the system's settings of the moment. */
  async #query<T>(signal: AbortSignal, ask: (resolver: Resolver) => Promise<T>): Promise<T> {
    if (this.#dialer.isStrict) throw new Error('tor.mode strict allows no DNS query');
    signal.throwIfAborted();
    const resolver = new Resolver({ timeout: 2_000, tries: 2 });
    if (this.#servers !== undefined) resolver.setServers(this.#servers);
    const cancel = (): void => resolver.cancel();
    const timer = setTimeout(cancel, QUERY_MS);
    signal.addEventListener('abort', cancel);
    try {
      return await ask(resolver);
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', cancel);
    }
  }
}

function candidateOf(nodeId: string | undefined, hostPort: string): Candidate[] {
  const address = fromHostPort(hostPort);
  return nodeId === undefined || address === undefined ? [] : [{ nodeId, address }];
}
