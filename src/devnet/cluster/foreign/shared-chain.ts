/** Says what other implementations need of a cluster's bitcoind, beyond what Runnel needs. */
import { dirname } from 'node:path';
import { z } from 'zod';
import { RunnelError } from '../../../../protocols/errors.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import type { ForeignChain } from './driver.ts';

/**
 * A block gives 12.5 bitcoins after two halvings. Core Lightning 26.06 aborts where it weighs a coin of 50
 * (`calc_feerate`), so no wallet may get an earlier block's.
 */
export const FIRST_USABLE_HEIGHT = 300;

/** Returns bitcoind's further arguments: a wallet and an index for eclair, and notices for eclair and lnd. */
export function sharingArguments(zmqBlockPort: number, zmqTransactionPort: number): string[] {
  return [
    '-disablewallet=0',
    '-addresstype=bech32m',
    '-changetype=bech32m',
    '-txindex',
    `-zmqpubrawblock=tcp://127.0.0.1:${zmqBlockPort}`,
    `-zmqpubhashblock=tcp://127.0.0.1:${zmqBlockPort}`,
    `-zmqpubrawtx=tcp://127.0.0.1:${zmqTransactionPort}`,
  ];
}

/** Asks a bitcoind where it publishes. Throws `RunnelError` if it was started without `sharingArguments`. */
export async function describeChain(
  rpc: Pick<ChainRpc, 'call'>,
  known: Pick<ForeignChain, 'rpcPort' | 'cookieFile' | 'bitcoinCli'>,
): Promise<ForeignChain> {
  const notices = z
    .array(z.object({ type: z.string(), address: z.string() }))
    .parse(await rpc.call('getzmqnotifications'));
  const addressOf = (type: string): string => {
    const address = notices.find((notice) => notice.type === type)?.address;
    if (address !== undefined) return address;
    throw new RunnelError('no_zmq', `bitcoind does not publish ${type}: use one that was built with ZeroMQ`);
  };
  const dataDir = dirname(dirname(known.cookieFile));
  return { ...known, dataDir, zmqBlock: addressOf('pubrawblock'), zmqTransaction: addressOf('pubrawtx') };
}
