/** Stores what a shared cluster needs again after a restart: its secret, its ports and its guests. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { writeFileDurably } from '../../../adapters/files/files.ts';
import { SECRET_BYTES } from '../../../common/input/invitation.ts';
import { MAX_NODES } from '../../topology/topology.ts';
import { freePorts, isPortFree, reservePorts } from '../ports.ts';
import { StateError, jsonOf } from '../state.ts';

/** No node can have a name with a point. */
const SHARE_FILE = 'share.json';
/** With `--base-port`, the two ports follow those of the largest cluster and its tower, since nodes may be added. */
const PORTS_OF_NODES = 3 * (MAX_NODES + 1);

const port = z.int().min(1).max(65_535);

const guestSchema = z.strictObject({
  nodeId: z.string(),
  /** The IP address from which the guest first asked. */
  host: z.string(),
  /** Absent for a guest behind a NAT. */
  address: z.string().optional(),
  grant: z.strictObject({ txid: z.string(), blockHeight: z.int(), isSpent: z.boolean() }).optional(),
});
export type Guest = z.output<typeof guestSchema>;

const shareSchema = z.strictObject({
  secret: z.string().regex(new RegExp(`^[0-9a-f]{${2 * SECRET_BYTES}}$`)),
  chainPort: port,
  faucetPort: port,
  /** The aliases that were handed out, oldest first. */
  names: z.array(z.string()),
  guests: z.array(guestSchema),
});
export type Share = z.output<typeof shareSchema>;

/** Returns what an earlier run has stored, or a new secret and new ports. Throws `StateError`. */
export async function loadShare(folder: string, basePort: number | undefined): Promise<Share> {
  const path = join(folder, SHARE_FILE);
  const share = existsSync(path) ? storedShare(path) : await newShare(basePort);
  const ports = [share.chainPort, share.faucetPort];
  await reservePorts(ports);
  for (const each of ports) {
    if (await isPortFree(each)) continue;
    throw new StateError('no_ports', `the guests need port ${each}, which is in use: stop the program that has it`);
  }
  saveShare(folder, share);
  return share;
}

export function saveShare(folder: string, share: Share): void {
  writeFileDurably(join(folder, SHARE_FILE), `${JSON.stringify(share, null, 2)}\n`);
}

function storedShare(path: string): Share {
  const { data, error } = shareSchema.safeParse(jsonOf(path));
  if (data !== undefined) return data;
  throw new StateError('state_damaged', `${path} is damaged: ${z.prettifyError(error)}`);
}

async function newShare(basePort: number | undefined): Promise<Share> {
  const [chainPort = 0, faucetPort = 0] =
    basePort === undefined ? await freePorts(2) : [basePort + PORTS_OF_NODES, basePort + PORTS_OF_NODES + 1];
  return { secret: randomBytes(SECRET_BYTES).toString('hex'), chainPort, faucetPort, names: [], guests: [] };
}
