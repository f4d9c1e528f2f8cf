/**
 * Drives ldk-node, which is a Rust library, through a small program that `RUNNEL_LDK_NODE` names.
 *
 * The program takes `LdkSettings` as JSON in its only argument, and leaves all else at the library's defaults. Each
 * connection to its control port carries one line of JSON with `method` and the fields in `Requests`. The program
 * answers with the line `{"result": …}` or `{"error": "…"}`, and closes the connection. A bigint is sent as a string.
 */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import type { Msat, Sat } from '../../../protocols/units.ts';
import type { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ManagedProcess, ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';

const PATIENCE_MS = 60_000;

export const ldkNodeProgram: string | undefined = process.env.RUNNEL_LDK_NODE || undefined;
/** This program is around a later ldk-node, and opens and accepts channels with zero-fee commitments. */
export const zeroFeeLdkProgram: string | undefined = process.env.RUNNEL_LDK_NEXT || undefined;

/** The address is that for BOLT 8. */
export interface Contact {
  readonly nodeId: string;
  readonly address: string;
}

/** These terms fill `LSPS2ServiceConfig`, which has no defaults. The service is advertised, and needs no token. */
export const LDK_TERMS = {
  minFeeMsat: 2_000_000n,
  feePpm: 10_000,
  overProvisioningPpm: 100_000,
  leaseBlocks: 4_320,
  maxToSelfDelay: 2_016,
  minPaymentMsat: 10_000_000n,
  maxPaymentMsat: 1_000_000_000n,
  clientTrustsLsp: false,
};

export interface LdkRole {
  readonly sells?: typeof LDK_TERMS;
  /** This peer is the node's liquidity source for LSPS1 and LSPS2. */
  readonly buysFrom?: Contact;
  /** Lists that peer in `trusted_peers_no_reserve`. Otherwise the node needs 25,000 sat on chain for each channel. */
  readonly waivesReserve?: boolean;
  /** The node takes its name as its alias, without which it announces no channel. */
  readonly isPublic?: boolean;
}

/** The network is regtest, and all ports are on 127.0.0.1. */
interface LdkSettings extends LdkRole {
  /** A provider takes the name as its alias. */
  readonly name: string;
  readonly dataDir: string;
  readonly port: number;
  readonly controlPort: number;
  /** The node reads the chain from bitcoind's RPC. */
  readonly rpcPort: number;
  readonly cookieFile: string;
}

interface Requests {
  info: [];
  /** Calls `sync_wallets`. */
  sync: [];
  newAddress: [];
  channels: [];
  invoice: [{ amountMsat: Msat }];
  /** Buys by LSPS2, without a limit for the fee. */
  jitInvoice: [{ amountMsat?: Msat }];
  /** Answers as soon as the payment has begun. */
  pay: [{ invoice: string }];
  /** Waits until the event `PaymentReceived` has come, and answers with its amount in msat. */
  receipt: [{ paymentHash: string }];
  /** Orders an unannounced channel by LSPS1. */
  order: [{ amountSat: Sat; leaseBlocks: number }];
  orderStatus: [{ orderId: string }];
  /** Waits until the node's own payment has ended, and answers with `succeeded` or `failed`. */
  outcome: [{ paymentHash: string }];
  /** Begins to open an announced channel. */
  open: [Contact & { amountSat: Sat; pushMsat: Msat }];
  /** These three begin something in the node's only channel. A splice out pays the node's own wallet. */
  spliceIn: [{ amountSat: Sat }];
  spliceOut: [{ amountSat: Sat }];
  close: [];
  /** Counts the directions of a channel that the node's graph has as enabled. */
  policies: [{ shortChannelId: bigint }];
  /** Only `zeroFeeLdkProgram` needs the methods from here on. */
  forceClose: [];
  /** The payment of this invoice waits for `settle` or `cancel`. */
  holdInvoice: [{ amountMsat: Msat; paymentHash: string }];
  isHeld: [{ paymentHash: string }];
  settle: [{ preimage: string }];
  cancel: [{ paymentHash: string }];
}

const amount = z.int().transform(BigInt);
const fundingOutpoint = z.string().nullable();
const order = z.object({
  orderId: z.string(),
  invoice: z.string(),
  feeSat: amount,
  paymentState: z.string(),
  fundingOutpoint,
});
const results = {
  info: z.object({ nodeId: z.string() }),
  sync: z.null(),
  newAddress: z.string(),
  channels: z.array(
    z.object({ fundingOutpoint, capacitySat: amount, isUsable: z.boolean(), hasPeerPolicy: z.boolean() }),
  ),
  invoice: z.string(),
  jitInvoice: z.string(),
  pay: z.null(),
  receipt: amount,
  order,
  orderStatus: order,
  outcome: z.enum(['succeeded', 'failed']),
  open: z.null(),
  spliceIn: z.null(),
  spliceOut: z.null(),
  close: z.null(),
  policies: z.int(),
  forceClose: z.null(),
  holdInvoice: z.string(),
  isHeld: z.boolean(),
  settle: z.null(),
  cancel: z.null(),
} satisfies Record<keyof Requests, z.ZodType>;
const answer = z.object({ result: z.unknown().optional(), error: z.string().optional() });

type Result<M extends keyof Requests> = z.output<(typeof results)[M]>;

export interface LdkNodeProcess {
  readonly contact: Contact;
  call<M extends keyof Requests>(method: M, ...fields: Requests[M]): Promise<Result<M>>;
  /** The program is in the group of this process. */
  pid(): number | undefined;
  /** Kills the program, and starts it again. */
  restart(): Promise<void>;
  kill(): Promise<void>;
}

export async function startLdkNode(
  group: ProcessGroup,
  { url, cookieFile }: Pick<ChainProcess, 'url' | 'cookieFile'>,
  own: LdkRole & Pick<LdkSettings, 'name' | 'dataDir'>,
  program = ldkNodeProgram,
): Promise<LdkNodeProcess> {
  if (program === undefined) throw new Error('RUNNEL_LDK_NODE names no program');
  const { name, dataDir } = own;
  const [port = 0, controlPort = 0] = await freePorts(2);
  const settings: LdkSettings = { port, controlPort, rpcPort: Number(new URL(url).port), cookieFile, ...own };
  const args = [program, jsonOf(settings)];

  async function call<M extends keyof Requests>(method: M, ...fields: Requests[M]): Promise<Result<M>> {
    const socket = connect({ host: '127.0.0.1', port: controlPort, noDelay: true });
    socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error(`${name} did not answer ${method}`)));
    socket.write(`${jsonOf({ method, ...fields[0] })}\n`);
    const { result, error } = answer.parse(JSON.parse(await text(socket)));
    if (error !== undefined) throw new Error(`${name} refused ${method}: ${error}`);
    return results[method].parse(result) as Result<M>;
  }

  async function run(): Promise<ManagedProcess> {
    const started = group.start({ name, program: 'guard', args, logPath: `${dataDir}.log` });
    await waitUntil(`${name} has read the chain`, PATIENCE_MS, () => {
      started.assertRunning();
      return call('sync').then(() => undefined, String);
    });
    return started;
  }

  let child = await run();
  const restart = async (): Promise<void> => {
    await child.kill();
    child = await run();
  };
  const contact = { nodeId: (await call('info')).nodeId, address: `127.0.0.1:${port}` };
  return { contact, call, restart, pid: () => child.pid, kill: () => child.kill() };
}

const jsonOf = (fields: object): string =>
  JSON.stringify(fields, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
