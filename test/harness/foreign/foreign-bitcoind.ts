/** Runnel and a foreign node share this bitcoind, which has all that any of them wants of it. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { findBitcoind, regtestArguments, regtestCookieFile } from '../../../src/devnet/cluster/bitcoind.ts';
import { ChainProcess } from '../../../src/devnet/cluster/chain-process.ts';
import type { ForeignChain } from '../../../src/devnet/cluster/foreign/driver.ts';
import { findBitcoinCli } from '../../../src/devnet/cluster/foreign/mixed.ts';
import { describeChain, sharingArguments } from '../../../src/devnet/cluster/foreign/shared-chain.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { servingArguments } from '../chain/bitcoin-peers.ts';
import { FeeRelay } from './fee-relay.ts';

const START_TIMEOUT_MS = 240_000;
/** Each estimate is this until a test moves it. */
export const USUAL_SAT_PER_KW = 1_000;

/** One chain as two nodes see it, each with its own idea of fees. */
export interface SharedBitcoind {
  readonly chain: ChainProcess;
  readonly ofRunnel: { readonly chain: ChainProcess; readonly fees: FeeRelay };
  /** A light node reads the chain from this one, if bitcoind was started to serve such nodes. */
  readonly ofLightNode: ChainProcess;
  readonly ofForeign: { readonly chain: ForeignChain; readonly fees: FeeRelay };
}

export async function startSharedBitcoind(
  group: ProcessGroup,
  folder: string,
  extraArgs: readonly string[] = [],
  { servesLightNodes = false } = {},
): Promise<SharedBitcoind> {
  const [port = 0, zmqBlockPort = 0, zmqTransactionPort = 0, runnelPort = 0, foreignPort = 0, p2pPort = 0] =
    await freePorts(6);
  const dataDir = join(folder, 'bitcoind');
  const cookieFile = regtestCookieFile(dataDir);
  const program = findBitcoind()!;
  const args = [
    ...regtestArguments({ folder: dataDir, rpcPort: port }),
    ...sharingArguments(zmqBlockPort, zmqTransactionPort),
    ...(servesLightNodes ? servingArguments(p2pPort) : []),
    ...extraArgs,
  ];
  mkdirSync(dataDir, { recursive: true });
  const logPath = join(folder, 'bitcoind.log');
  const daemon = group.start({
    name: 'bitcoind',
    program: 'guard',
    args: [program, ...args],
    logPath,
  });
  const seenAt = (rpcPort: number): ChainProcess => new ChainProcess('bitcoind', daemon, { port: rpcPort, cookieFile });
  const chain = seenAt(port);
  await waitUntil('bitcoind answers', START_TIMEOUT_MS, async () => {
    daemon.assertRunning();
    return chain.height().then(() => undefined, String);
  });
  const relay = (at: number): Promise<FeeRelay> =>
    FeeRelay.start({ port: at, chainUrl: chain.url, satPerKw: USUAL_SAT_PER_KW });
  const [runnelFees, foreignFees] = [await relay(runnelPort), await relay(foreignPort)];
  group.afterStop(async () => [runnelFees, foreignFees].forEach((fees) => fees.stop()));
  const known = { rpcPort: foreignPort, cookieFile, bitcoinCli: findBitcoinCli() ?? 'bitcoin-cli' };
  const options = { kind: 'bitcoind', folder: dataDir, logPath, p2pPort } as const;
  return {
    chain,
    ofRunnel: { chain: seenAt(runnelPort), fees: runnelFees },
    ofLightNode: new ChainProcess('bitcoind', daemon, { port, cookieFile }, { group, options }),
    ofForeign: { chain: await describeChain(chain.rpc, known), fees: foreignFees },
  };
}
