/** Gives the nodes of a cluster lnd's API. */
import { readFileSync } from 'node:fs';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import {
  certificatePath,
  lndFolder,
  macaroonPath,
  readEndpoints,
  type MacaroonKind,
} from '../../adapters/lnd/folder.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { lndconnectLink } from '../../features/lnd/lndconnect.ts';
import { freePorts, isPortFree, reservePorts } from './ports.ts';

/** A file in each form that a program may ask for. */
type Forms = Readonly<Record<'path' | 'hex' | 'base64', string>>;

/** What a program for lnd needs to reach a node. */
export interface LndDetails {
  readonly grpc: string;
  readonly rest: string;
  /** A command line for a shell. */
  readonly lncli: string;
  readonly cert: Forms;
  readonly macaroons: Readonly<Record<MacaroonKind, Forms & { readonly link: string }>>;
}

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
  const formsOf = (path: string): Forms => ({
    path,
    hex: readFileSync(path, 'hex'),
    base64: readFileSync(path, 'base64'),
  });
  const cert = formsOf(certificatePath(dataDir));
  const macaroon = (kind: MacaroonKind): LndDetails['macaroons'][MacaroonKind] => {
    const path = macaroonPath(dataDir, 'regtest', kind);
    const link = lndconnectLink(new URL(rest).host, readFileSync(cert.path, 'utf8'), readFileSync(path));
    return { link, ...formsOf(path) };
  };
  return {
    grpc,
    rest,
    lncli: `lncli --lnddir ${shellWord(lndFolder(dataDir))} --network regtest --rpcserver ${grpc}`,
    cert,
    macaroons: { admin: macaroon('admin'), readonly: macaroon('readonly'), invoice: macaroon('invoice') },
  };
}
