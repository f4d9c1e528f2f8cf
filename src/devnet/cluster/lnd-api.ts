/** Gives the nodes of a cluster lnd's API. */
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import {
  certificatePath,
  lndFolder,
  macaroonPath,
  readEndpoints,
  type MacaroonKind,
} from '../../adapters/lnd/folder.ts';
import { freePorts, isPortFree, reservePorts } from './ports.ts';

const file = z.object({ path: z.string(), hex: z.string() });

/** What a program for lnd needs to reach a node. */
export const lndDetailsSchema = z.object({
  folder: z.string(),
  grpc: z.string(),
  rest: z.string(),
  cert: file,
  macaroons: z.object({ admin: file, readonly: file, invoice: file }),
});
export type LndDetails = z.output<typeof lndDetailsSchema>;

/** Returns the flags that turn both ports on. A kept node has the same ports again, since apps hold them. */
export async function lndFlagsFor(dataDir: string): Promise<string[]> {
  const { grpc = '', rest = '' } = readEndpoints(dataDir);
  const earlier = [grpc, rest.replace('https://', '')].flatMap((address) => fromHostPort(address)?.port ?? []);
  await reservePorts(earlier);
  const areFree = earlier.length === 2 && (await Promise.all(earlier.map(isPortFree))).every(Boolean);
  const [grpcPort, restPort] = areFree ? earlier : await freePorts(2);
  return ['--lnd-grpc-listen', String(grpcPort), '--lnd-rest-listen', String(restPort)];
}

export function readLndDetails(dataDir: string): LndDetails {
  const { grpc = '', rest = '' } = readEndpoints(dataDir);
  const read = (path: string): z.output<typeof file> => ({ path, hex: readFileSync(path, 'hex') });
  const macaroon = (kind: MacaroonKind): z.output<typeof file> => read(macaroonPath(dataDir, 'regtest', kind));
  return {
    folder: lndFolder(dataDir),
    grpc,
    rest,
    cert: read(certificatePath(dataDir)),
    macaroons: { admin: macaroon('admin'), readonly: macaroon('readonly'), invoice: macaroon('invoice') },
  };
}
