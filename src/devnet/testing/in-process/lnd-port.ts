/** lnd's API of a node in this process. It shares the node's port, where its connections are those that begin TLS. */
import { generateKeyPairSync } from 'node:crypto';
import type { Socket } from 'node:net';
import { fromString } from 'uint8arrays';
import { hmacSha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { TlsCredentials } from '../../../daemon/http/tls-listeners.ts';
import { selfSigned } from '../../../daemon/self-signed.ts';
import type { Api } from '../../../features/all/contract.ts';
import { ownerMacaroon } from '../../../features/lnd/macaroon-format.ts';
import type { LndAccess } from '../lnd-access.ts';
import type { NodeLife } from './node-life.ts';
import { todayMs } from './pace.ts';

let shared: TlsCredentials | undefined;

/** All nodes of this process have one certificate. */
function credentials(): TlsCredentials {
  if (shared !== undefined) return shared;
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  return (shared = { key, cert: selfSigned(privateKey, ['localhost', '127.0.0.1', '::1'], todayMs()) });
}

export class LndPort {
  /** The macaroon follows from the node's token, which stays through restarts and reverts too. */
  readonly #ownerKey: Uint8Array;
  readonly #port: { readonly port: number };
  readonly #served = new WeakMap<NodeLife, ReturnType<typeof serve>>();

  constructor(token: string, port: { readonly port: number }) {
    this.#ownerKey = hmacSha256(fromString('runnel macaroon'), fromString(token));
    this.#port = port;
  }

  get access(): LndAccess {
    const { port } = this.#port;
    const cert = Buffer.from(credentials().cert).toString('base64');
    return {
      socket: `localhost:${port}`,
      rest: `https://127.0.0.1:${port}`,
      cert,
      macaroon: hexOf(ownerMacaroon(this.#ownerKey)),
    };
  }

  async acceptorFor(life: NodeLife): Promise<(socket: Socket) => void> {
    const { server } = await this.#serve(life);
    return (socket) => server.accept(socket, 'both');
  }

  async createMacaroon(life: NodeLife, input: Parameters<Api['createmacaroon']>[0]): ReturnType<Api['createmacaroon']> {
    const { service, newMacaroon } = await this.#serve(life);
    const socket = `127.0.0.1:${this.#port.port}`;
    return newMacaroon(service, { grpc: socket, rest: socket, cert: credentials().cert }, input);
  }

  #serve(life: NodeLife): ReturnType<typeof serve> {
    const served = this.#served.get(life) ?? serve(life, this.#ownerKey);
    this.#served.set(life, served);
    return served;
  }
}

/** A mesh loads the server and lnd's definitions only with its first client. */
async function serve(life: NodeLife, ownerKey: Uint8Array) {
  const [{ LndServer }, { LndService }, { newMacaroon }] = await Promise.all([
    import('../../../adapters/lnd/server.ts'),
    import('../../../features/lnd/serving/service.ts'),
    import('../../../features/lnd/new-macaroon.ts'),
  ]);
  const { node, api, pace } = life;
  const service = new LndService({ node, api, up: Promise.resolve(), ownerKey, pace });
  if (life.isOver) service.close();
  else life.onEnd(() => service.close());
  return { service, newMacaroon, server: new LndServer(credentials(), () => (life.isReady ? service : undefined)) };
}
