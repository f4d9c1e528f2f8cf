/** Serves lnd's API from a daemon. Only a daemon that has one of its ports on loads this file. */
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { dirname } from 'node:path';
import { fromHostPort, toHostPort } from '../../../protocols/gossip/node-address.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { endpointsPath, lndFolder, MACAROON_KINDS, macaroonPath } from '../../adapters/lnd/folder.ts';
import { LndServer } from '../../adapters/lnd/server.ts';
import { listenAt, listenProblem } from '../../adapters/tcp/listen.ts';
import { ApiError } from '../../api/errors.ts';
import type { Api } from '../../features/all/contract.ts';
import { newMacaroon, type Endpoints } from '../../features/lnd/new-macaroon.ts';
import { LndService, type ServiceOptions } from '../../features/lnd/serving/service.ts';
import { networkOf } from '../../features/lnd/values.ts';
import { ANY_ADDRESS, certifiedNames, ownCertificate } from '../certificate.ts';
import type { Config } from '../config/config.ts';

export interface LndPorts {
  readonly createmacaroon: Api['createmacaroon'];
  close(): Promise<void>;
}

/** Makes the service of a node that has just loaded, and writes lnd's three macaroon files. */
export function startLndService(options: ServiceOptions, { dataDir, network }: Config): LndService {
  const service = new LndService(options);
  const { gate, options: ofNode } = options.node;
  for (const kind of MACAROON_KINDS) {
    const path = macaroonPath(dataDir, networkOf(network), kind);
    const write = async (): Promise<void> => {
      const token = service.macaroons.standingToken(kind);
      // Programs have copies of a file, so one without a nonce stays as it is.
      if (existsSync(path) && readFileSync(path).equals(service.macaroons.withoutNonce(token))) return;
      const macaroon = service.macaroons.of(token);
      if (!gate.isOpen) await gate.passed();
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      writeFileDurably(path, macaroon);
    };
    // A node that guards money must run, even if one of these files cannot be written.
    write().catch((error: unknown) => ofNode.logger.warn({ err: error }, `${path} was not written`));
  }
  return service;
}

/** Opens the ports, also on a standby, for which `serviceNow` returns undefined. */
export async function openLndPorts(
  { lnd, dataDir }: Config,
  serviceNow: () => LndService | undefined,
): Promise<LndPorts> {
  const addresses = { grpc: fromHostPort(lnd.grpcListen ?? ''), rest: fromHostPort(lnd.restListen ?? '') };
  mkdirSync(lndFolder(dataDir), { recursive: true, mode: 0o700 });
  const names = certifiedNames([addresses.grpc ?? [], addresses.rest ?? []].flat(), lnd.names);
  const credentials = ownCertificate(lndFolder(dataDir), names, Date.now());
  const server = new LndServer(credentials, serviceNow, lnd.restOrigins);
  const listeners: Server[] = [];
  const close = async (): Promise<void> => {
    const closed = Promise.all(listeners.map((listener) => once(listener.close(), 'close')));
    server.close();
    await closed;
  };
  const open = async (protocol: 'grpc' | 'rest') => {
    const address = addresses[protocol];
    if (address === undefined) return undefined;
    const listener = createServer((socket) => server.accept(socket, protocol));
    await listenAt(listener, address).catch((error: unknown) => {
      const message = `cannot listen on ${toHostPort(address)} (lnd.${protocol}_listen): ${listenProblem(error).reason}`;
      throw new ApiError('unavailable', 'port_in_use', message, { cause: error });
    });
    listeners.push(listener);
    const { port } = listener.address() as AddressInfo;
    const local = ANY_ADDRESS.has(address.host) ? `127.0.0.1:${port}` : toHostPort({ ...address, port });
    const [name] = lnd.names;
    return { local, remote: name === undefined ? local : `${name.includes(':') ? `[${name}]` : name}:${port}` };
  };
  try {
    const [grpc, rest] = [await open('grpc'), await open('rest')];
    // grpc-js cannot connect by TLS to an IP address.
    const file = { grpc: grpc?.local.replace(/^127\.0\.0\.1:/, 'localhost:'), rest: rest && `https://${rest.local}` };
    writeFileDurably(endpointsPath(dataDir), `${JSON.stringify(file, null, 2)}\n`);
    const endpoints: Endpoints = { grpc: grpc?.remote, rest: rest?.remote, cert: credentials.cert };
    return {
      close,
      async createmacaroon(input) {
        const service = serviceNow();
        if (service !== undefined) return newMacaroon(service, endpoints, input);
        throw new ApiError('unavailable', 'not_leader', 'nothing was done, since this daemon does not run the node');
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}
