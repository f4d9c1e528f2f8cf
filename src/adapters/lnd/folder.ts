/** The folder `lnd` in a data folder has lnd's own layout, so that `lncli --lnddir` and other programs find their files. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const MACAROON_KINDS = ['admin', 'readonly', 'invoice'] as const;
export type MacaroonKind = (typeof MACAROON_KINDS)[number];

/** The content of `endpoints.json`. A port that is off is absent. */
export interface EndpointsFile {
  /** As `host:port`. */
  readonly grpc?: string | undefined;
  /** A URL. */
  readonly rest?: string | undefined;
}

export const lndFolder = (dataDir: string): string => join(dataDir, 'lnd');

export const endpointsPath = (dataDir: string): string => join(lndFolder(dataDir), 'endpoints.json');

export const certificatePath = (dataDir: string): string => join(lndFolder(dataDir), 'tls.cert');

/** `network` has lnd's name. */
export const macaroonPath = (dataDir: string, network: string, kind: MacaroonKind): string =>
  join(lndFolder(dataDir), 'data', 'chain', 'bitcoin', network, `${kind}.macaroon`);

/** Returns the ports of the last start that served lnd's API. */
export const readEndpoints = (dataDir: string): EndpointsFile =>
  existsSync(endpointsPath(dataDir)) ? (JSON.parse(readFileSync(endpointsPath(dataDir), 'utf8')) as EndpointsFile) : {};
