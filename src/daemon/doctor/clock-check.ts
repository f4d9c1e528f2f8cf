/** Compares this machine's clock with those that the chain backend knows of. No time server is asked. */
import { z } from 'zod';
import { HttpChainRpc } from '../../adapters/bitcoind/rpc.ts';
import { answers, ask } from '../../bitcoin/chain/answers.ts';
import type { ChainRpc, LightBackend } from '../../bitcoin/chain/chain.ts';
import { roughly } from '../../common/ago.ts';
import { counted } from '../../common/text.ts';
import { rpcOptions } from '../chain-connection.ts';
import type { Config } from '../config/config.ts';
import { failed, ok, skipped, warning, type Finding } from './finding.ts';

const WARNING_SECONDS = 5 * 60;
/** An invoice lasts an hour by default, so with this error a new one looks expired to one side. */
const FAILURE_SECONDS = 60 * 60;
/** No Bitcoin node accepts a block whose time is further ahead of its own. */
const BLOCK_AHEAD_SECONDS = 2 * 60 * 60;
const PATIENCE_MS = 3_000;
const ADVICE = 'set the clock, and enable time synchronization (`timedatectl set-ntp true`)';

/** `aheadSeconds` says how far the clock of `witness` is ahead of this one. */
function judge(aheadSeconds: number, witness: string, advice: string): Finding {
  const offSeconds = Math.abs(aheadSeconds);
  if (offSeconds < WARNING_SECONDS) return ok(`agrees with ${witness}`);
  const off = roughly(Math.round(offSeconds / 60) * 60_000);
  const message = `this machine's clock is ${off} ${aheadSeconds > 0 ? 'behind' : 'ahead of'} ${witness}`;
  return (offSeconds < FAILURE_SECONDS ? warning : failed)(message, advice);
}

/** Takes the median, so that a few peers with a wrong clock change nothing. Each told its time when it connected. */
export function clockByPeers(light: Pick<LightBackend, 'peers'>): Finding {
  const offsets = light
    .peers()
    .flatMap(({ clockOffsetSeconds }) => clockOffsetSeconds ?? [])
    .sort((a, b) => a - b);
  // Of two in the middle, the one that is closer to this clock counts.
  const [median] = offsets
    .slice(Math.floor((offsets.length - 1) / 2), Math.floor(offsets.length / 2) + 1)
    .sort((a, b) => Math.abs(a) - Math.abs(b));
  if (median === undefined) return skipped('there is no Bitcoin peer to compare it with');
  return judge(median, counted(offsets.length, 'Bitcoin peer'), `${ADVICE}; then restart the node`);
}

/** Calls the configured bitcoind over a connection of its own, which does not wait long. */
export async function askBitcoind<T>(config: Config, call: (rpc: ChainRpc) => Promise<T>): Promise<T> {
  const rpc = new HttpChainRpc({ ...rpcOptions(config), timeoutMs: PATIENCE_MS });
  return call(rpc).finally(() => rpc.close());
}

/** bitcoind tells its own time, and how far its peers are ahead of that. The embedded chain tells neither. */
export async function clockByBitcoind(rpc: ChainRpc): Promise<Finding> {
  const [totals, network, tip] = await Promise.all([
    ask(rpc, z.object({ timemillis: z.number() }), 'getnettotals').catch(() => undefined),
    ask(rpc, z.object({ timeoffset: z.number() }), 'getnetworkinfo').catch(() => undefined),
    ask(rpc, answers.blockTime, 'getblockchaininfo').catch(() => undefined),
  ]);
  const nowSeconds = Date.now() / 1_000;
  if (tip === undefined) return skipped('bitcoind does not answer, so there is nothing to compare it with');
  if (tip.time - nowSeconds > BLOCK_AHEAD_SECONDS) return judge(tip.time - nowSeconds, 'the last block', ADVICE);
  if (totals === undefined) return ok('is not behind the last block');
  const peersAhead = network?.timeoffset ?? 0;
  const witness = peersAhead === 0 ? 'bitcoind' : "bitcoind's peers";
  return judge(totals.timemillis / 1_000 - nowSeconds + peersAhead, witness, ADVICE);
}
