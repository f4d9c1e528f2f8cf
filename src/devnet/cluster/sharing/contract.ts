/** Describes the requests that `runnel join` sends to a shared cluster's faucet, and the faucet's limits. */
import { z } from 'zod';
import { isEntryPoint } from '../../../common/input/invitation.ts';

/** Each guest gets this amount once. */
export const GRANT_SAT = 5_000_000n;
export const MAX_GUESTS = 250;
/** A whole class may be behind one NAT. */
export const MAX_GUESTS_OF_A_HOST = 100;
export const MAX_OFFERED_ENTRY_POINTS = 16;
export const MAX_BODY_BYTES = 8_192;

/** The file with the link, in the folder of a shared cluster and in that of a guest. */
export const INVITATION_FILE = 'invitation.txt';

const ALIAS_BYTES = 32;

/** The alias that a new guest would like. */
export const nameInput = z.object({ name: z.string().min(1).max(ALIAS_BYTES) });
/** The guest is the nth with this name: see `numberedName`. */
export const nameOutput = z.object({ nth: z.int().min(1).max(9_999) });

export const welcomeOutput = z.object({
  /** The guest opens its channel with the first one that answers. */
  entryPoints: z
    .array(z.object({ nodeId: z.string(), address: z.string() }).refine(isEntryPoint))
    .max(MAX_OFFERED_ENTRY_POINTS),
});

export const fundsInput = z.object({
  /** The Bitcoin address to pay. */
  address: z.string().max(100),
  /** Where the guest listens for the mesh. */
  multiaddrs: z.array(z.string().max(100)).max(32),
  /** The node's signature of `signedText`, which also tells its id. */
  signature: z.string().regex(/^[ybndrfg8ejkmcpqxot1uwisza345h769]{104}$/),
});

export const fundsOutput = z.object({
  /** The first block that can contain the payment. */
  blockHeight: z.int().min(0),
});

/** Without a signature, a guest could take another guest's grant, or change its address. */
export const signedText = ({ address, multiaddrs }: Omit<z.output<typeof fundsInput>, 'signature'>): string =>
  `runnel faucet ${address} ${multiaddrs.join(' ')}`;

/** Returns `dana`, `dana-2` and so on, shortened to fit an alias. */
export function numberedName(name: string, nth: number): string {
  const suffix = nth === 1 ? '' : `-${nth}`;
  const { read } = new TextEncoder().encodeInto(name, new Uint8Array(ALIAS_BYTES - suffix.length));
  return name.slice(0, read) + suffix;
}
