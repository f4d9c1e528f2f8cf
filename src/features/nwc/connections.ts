import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { ApiError } from '../../api/errors.ts';
import type { NewToken, TokenStore } from '../../api/tokens/token-store.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Node } from '../../node/node.ts';
import type { Input } from '../all/contract.ts';
import type { PublicPortOption } from '../lnurl/public-port.ts';
import { defaultAddress } from './lud16.ts';
import { nostrKeyOf } from './nostr-formats.ts';
import type { RelayStatus } from './relay-link.ts';
import type { NwcService } from './service.ts';
import { NwcStore, type StoredConnection } from './store.ts';
import type { NostrTransport } from './transport.ts';

/** One subscription names the keys of all connections, and relays limit its size. */
const MAX_CONNECTIONS = 100;

let serviceModule: Promise<{ NwcService: typeof NwcService }> | undefined;

/** Imports only once. A test runner takes real time for each import, during which virtual time would race ahead. */
export const loadNwcService = (): Promise<{ NwcService: typeof NwcService }> =>
  (serviceModule ??= import('./service.ts'));

/** Makes, lists and revokes the connections of wallet apps. The code that serves them loads with the first one. */
export class NwcConnections {
  readonly #nostr: NostrTransport | undefined;
  readonly #publicPort: PublicPortOption['publicPort'];
  readonly #tokens: TokenStore;
  readonly #store: NwcStore;
  readonly #node: Node;
  readonly #stopping = new AbortController();
  #service: Promise<NwcService> | undefined;

  constructor(node: Node, nostr: NostrTransport | undefined, publicPort: PublicPortOption['publicPort']) {
    this.#node = node;
    this.#nostr = nostr;
    this.#publicPort = publicPort;
    this.#tokens = node.tokens;
    this.#store = new NwcStore(node.options.database);
  }

  /** Serves the stored connections. A revoked one still hears how its payments end. */
  start(): void {
    const nostr = this.#nostr;
    if (nostr === undefined) return;
    for (const connection of this.#store.connections()) {
      if (this.#isValid(connection) || this.#store.unanswered(connection.tokenId).length > 0)
        this.#withService(nostr, (service) => service.serve(connection, this.addressOf(connection)));
    }
  }

  stop(): void {
    this.#stopping.abort(new ApiError('unavailable', 'node_stopping', 'the node is stopping'));
  }

  /** Resolves once an app can use the connection. Rejects with `ApiError` or `TokenError`, and then there is none. */
  async create(
    limits: NewToken,
    named: Pick<Input<'createnwc'>, 'relays' | 'lightningAddress'>,
  ): Promise<{ connection: StoredConnection; uri: string }> {
    const nostr = this.#nostr;
    const { randomBytes, signer } = this.#node.options;
    const relays = [...new Set(named.relays ?? (await nostr?.defaultRelays()))];
    if (nostr === undefined || relays.length === 0) {
      throw new ApiError(
        'invalid',
        'nwc_relay_missing',
        'the node and the app need a Nostr relay to communicate, and none is set',
        {
          hint: 'name one with --relay, such as wss://relay.getalby.com/v1, or in the setting nwc.relays',
        },
      );
    }
    const service = await this.#load(nostr);
    this.#stopping.signal.throwIfAborted();
    if (this.list().filter((connection) => this.#isValid(connection)).length >= MAX_CONNECTIONS) {
      const hint = 'remove a connection with `runnel nwc revoke <name>`';
      throw new ApiError('refused', 'nwc_too_many', `a node has at most ${MAX_CONNECTIONS} connections`, { hint });
    }
    // NIP-47, "Nostr Wallet Connect URI": the node keeps no copy of the secret, and has a key for each connection.
    const secret = randomBytes(32);
    const clientKey = nostrKeyOf(secret);
    const walletKey = nostrKeyOf(signer.node.walletConnectKey(bytesOf(clientKey)));
    // Nobody learns the token's own secret, so a connection cannot call the HTTP API.
    const tokenId = this.#tokens.create(limits, 'nwc').token.id;
    const connection = { tokenId, clientKey, walletKey, relays, lightningAddress: named.lightningAddress ?? null };
    const address = this.addressOf(connection);
    this.#store.addConnection(connection);
    await service.serve(connection, address);
    this.#stopping.signal.throwIfAborted();
    // Many apps use only the first relay, so one that works comes first.
    const statuses = service.relaysOf(connection).sort((a, b) => Number(b.connected) - Number(a.connected));
    if (statuses[0]?.connected !== true) {
      service.drop(connection);
      this.revoke(String(connection.tokenId));
      const problems = statuses.map(({ url, problem }) => `${url}: ${problem}`).join('; ');
      throw new ApiError('unavailable', 'nwc_relay_failed', `no connection was made, as no relay works: ${problems}`, {
        hint: 'check the URL, or name another relay with --relay',
      });
    }
    const query = statuses.map(({ url }) => `relay=${encodeURIComponent(url)}`).join('&');
    const lud16 = address === undefined ? '' : `&lud16=${encodeURIComponent(address)}`;
    return { connection, uri: `nostr+walletconnect://${walletKey}?${query}&secret=${hexOf(secret)}${lud16}` };
  }

  /** Returns the connections that are not revoked, oldest first. */
  list(): StoredConnection[] {
    return this.#store.connections().filter((connection) => this.tokenOf(connection).revokedAtMs === undefined);
  }

  revoke(nameOrId: string): StoredConnection {
    const connection = this.list().find((each) => [this.tokenOf(each).name, String(each.tokenId)].includes(nameOrId));
    if (connection === undefined) {
      const hint = '`runnel nwc list` shows the connections';
      throw new ApiError('notFound', 'nwc_unknown', `no connection has the name or number ${nameOrId}`, { hint });
    }
    this.#tokens.revoke(nameOrId);
    return connection;
  }

  tokenOf({ tokenId }: StoredConnection): Token {
    return this.#tokens.get(tokenId);
  }

  addressOf(connection: StoredConnection): string | undefined {
    return connection.lightningAddress ?? defaultAddress(this.#publicPort, this.tokenOf(connection));
  }

  async relaysOf(connection: StoredConnection): Promise<RelayStatus[]> {
    const service = this.#isValid(connection) ? await this.#service : undefined;
    return service?.relaysOf(connection) ?? connection.relays.map((url) => ({ url, connected: false }));
  }

  #isValid(connection: StoredConnection): boolean {
    return this.#tokens.isValid(this.tokenOf(connection));
  }

  #withService(nostr: NostrTransport, work: (service: NwcService) => void | Promise<void>): void {
    this.#load(nostr)
      .then((service) => (this.#stopping.signal.aborted ? undefined : work(service)))
      .catch((err: unknown) => this.#node.options.logger.error({ err }, 'a wallet app could not be served'));
  }

  #load(nostr: NostrTransport): Promise<NwcService> {
    if (this.#service !== undefined) return this.#service;
    // The subscription comes first, since payments end also while the code loads.
    this.#node.options.events.subscribe((event) => {
      if (event.type === 'payment' || event.type === 'invoice')
        this.#withService(nostr, (service) => service.hear(event));
    });
    return (this.#service = loadNwcService().then(
      ({ NwcService }) => new NwcService(this.#node, this.#store, nostr, this.#stopping.signal),
    ));
  }
}
