/** Runs the embedded chain as a process of its own. */
import { pino, type Logger } from 'pino';
import { RunnelError } from '../../../protocols/errors.ts';
import { readableLine } from '../../adapters/process/pino-logger.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import { spendsFaucet } from '../cluster/chain/faucet.ts';
import type { MempoolKind } from '../cluster/choices.ts';
import { ChainFolder } from './chain-folder.ts';
import { type ChainBrokenError, EmbeddedChain } from './embedded-chain.ts';
import { P2pNode } from './p2p/p2p-node.ts';
import { startP2pServer } from './p2p/tcp-server.ts';
import { startChainServer } from './server.ts';

/** Makes the log of the embedded chain: readable on a terminal, and JSON lines for programs. */
export function createChainLog(output: { readonly isTTY?: boolean; write(line: string): unknown }): Logger {
  if (!output.isTTY) return pino({ name: 'embedded-chain' }, output);
  return pino({ base: null }, { write: (line) => output.write(readableLine(line)) });
}

/** Blocks that are mined at an interval pay to this script, OP_RETURN, which nobody can spend. */
const NOBODY = Uint8Array.of(0x6a);

const log = createChainLog(process.stdout);

export interface ChainProgramOptions {
  readonly datadir: string;
  readonly rpcport: number;
  readonly p2pPort?: number;
  readonly p2pShared?: string;
  readonly blockInterval?: number;
  readonly maxmempool?: number;
  readonly mempool?: MempoolKind;
}

/** Resolves once the chain answers. It ends on SIGTERM, SIGINT or the call `stop`. */
export async function runChainProgram(options: ChainProgramOptions): Promise<void> {
  await start(options).catch(fail);
}

async function start(options: ChainProgramOptions): Promise<void> {
  const { datadir, rpcport, p2pPort, p2pShared, blockInterval, maxmempool, mempool } = options;
  const folder = new ChainFolder(datadir);
  const { repairedBytes } = folder;
  if (repairedBytes > 0) log.warn({ repairedBytes }, 'removed an incomplete record from the end of the chain file');
  const limit = maxmempool === undefined ? {} : { maxMempoolBytes: maxmempool * 1_000_000 };
  const chain = new EmbeddedChain({ clock: systemClock, log: folder, mempool, onBroken, ...limit }, folder.history);
  const transactions = chain.loadMempool(folder.loadMempool());

  let broken = false;
  let stopping = false;
  const stop = (reason: string) => {
    if (stopping) return;
    stopping = true;
    end(reason).catch((error: unknown) => fail(error));
  };
  // The faucet's UTXOs need no key, so peers could otherwise take them without the invitation's secret.
  const node = new P2pNode(chain, { refuses: p2pShared === undefined ? undefined : spendsFaucet });
  // Whoever finds the file `rpcport` may dial both ports.
  const p2p = p2pPort === undefined ? undefined : await startP2pServer(node, p2pPort, datadir, p2pShared);
  const server = await startChainServer({
    chain,
    clock: systemClock,
    folder: datadir,
    port: rpcport,
    onStop: () => stop('stop call'),
  });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop(signal));
  const mining = blockInterval === undefined ? undefined : setInterval(() => mine(), blockInterval * 1_000);
  log.info({ port: server.port, p2pPort: p2p?.port, height: chain.state.tip.height, transactions, datadir }, 'ready');

  function onBroken(error: ChainBrokenError): void {
    broken = true;
    process.exitCode = 1;
    log.fatal({ code: error.code }, error.message);
    // The call that found the fault is answered before the process ends.
    stop('the chain file cannot be written');
  }

  function mine(): void {
    try {
      chain.generate(1, NOBODY);
    } catch (error) {
      if (!broken) fail(error);
    }
  }

  async function end(reason: string): Promise<void> {
    log.info({ reason }, 'stopping');
    clearInterval(mining);
    await Promise.all([server.close(), p2p?.close()]);
    if (!broken) folder.saveMempool(chain.dumpMempool());
    folder.close();
    log.info('stopped');
  }
}

function fail(error: unknown): void {
  const details = error instanceof RunnelError ? { code: error.code, ...error.details } : {};
  log.fatal(details, error instanceof Error ? error.message : String(error));
  process.exit(1);
}
