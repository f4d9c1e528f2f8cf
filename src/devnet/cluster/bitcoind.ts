/** Finds the machine's bitcoind, for a cluster's chain and for tests. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { findNamedOrInstalled } from '../installed-programs.ts';

/** Thrown when no bitcoind was found. The message says how to get one. */
export class NoBitcoindError extends RunnelError {
  constructor() {
    super(
      'no_bitcoind',
      'there is no bitcoind here: have one of version 28 or later on the PATH, or name it in RUNNEL_BITCOIND; ' +
        'in a checkout on Debian, ./scripts/install-bitcoind installs one',
    );
  }
}

/**
 * Returns the bitcoind that RUNNEL_BITCOIND names, the one that `scripts/install-bitcoind` has installed, or one on the
 * PATH.
 */
export function findBitcoind(environment: NodeJS.ProcessEnv = process.env): string | undefined {
  return findNamedOrInstalled('RUNNEL_BITCOIND', 'bitcoind', environment);
}

/** These are the defaults of Bitcoin Core up to 29.0, and the embedded chain's. Later versions take less. */
const LEAST_FEERATES = ['-minrelaytxfee=0.00001', '-incrementalrelayfee=0.00001', '-blockmintxfee=0.00001'];
/** By default, Knots does not enforce the rules of version 3 (BIP 431), and refuses most ephemeral dust. */
const CORE_POLICY_FOR_KNOTS = ['-corepolicy', '-mempooltruc=enforce', '-permitephemeral=anchor,send,dust'];

let knots: boolean | undefined;

/** Bitcoin Core does not start with an option that only Knots has. */
function isKnots(): boolean {
  const program = findBitcoind();
  if (program === undefined) return false;
  return (knots ??= /Knots/.test(spawnSync(program, ['-version'], { encoding: 'utf8' }).stdout));
}

export interface RegtestOptions {
  readonly folder: string;
  readonly rpcPort: number;
  /** The port on which bitcoind publishes notices of blocks. Without it, there are none. */
  readonly zmqPort?: number | undefined;
}

/**
 * Returns the arguments for a bitcoind on a regtest chain of its own: no peers, no wallet, the rules of the real
 * networks, and the policy of Bitcoin Core.
 */
export function regtestArguments({ folder, rpcPort, zmqPort }: RegtestOptions): string[] {
  return [
    `-datadir=${folder}`,
    '-chain=regtest',
    '-server',
    `-rpcport=${rpcPort}`,
    '-listen=0',
    '-connect=0',
    '-disablewallet',
    // By default, regtest accepts transactions that no other network relays.
    '-acceptnonstdtxn=0',
    ...LEAST_FEERATES,
    ...(isKnots() ? CORE_POLICY_FOR_KNOTS : []),
    '-par=1',
    '-printtoconsole=1',
    '-debuglogfile=0',
    ...(zmqPort === undefined ? [] : [`-zmqpubhashblock=tcp://127.0.0.1:${zmqPort}`]),
  ];
}

/** Returns the path where a regtest bitcoind writes its cookie. */
export function regtestCookieFile(folder: string): string {
  return join(folder, 'regtest', '.cookie');
}
