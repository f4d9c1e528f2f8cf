/** Leads a bitcoind through the history of an embedded chain, at the same times of day. It must say the same of each step. */
import { toString } from 'uint8arrays';
import { ChainRpcError } from '../../../src/bitcoin/chain/errors.ts';
import { decodeTransaction } from '../../../src/devnet/regtest/consensus/transaction.ts';
import { Bitcoind, usualPolicy } from './bitcoind.ts';
import type { History, Step } from './histories.ts';

/** Leads a new bitcoind through the history; gives the first difference. */
export async function replay({ base, steps, hasUsualMempool }: History): Promise<string | undefined> {
  const daemon = await Bitcoind.start({ args: ['-persistmempool=0', '-maxsigcachesize=1', ...usualPolicy] });
  try {
    await daemon.rpc.call('setmocktime', [steps[0]!.nowS]);
    for (const raw of base) await daemon.rpc.call('submitblock', [hexOf(raw)]);
    let nowS: number | undefined;
    for (const [index, step] of steps.entries()) {
      if (!hasUsualMempool && (step.type === 'transaction' || step.type === 'package')) continue;
      if (step.nowS !== nowS) await daemon.rpc.call('setmocktime', [(nowS = step.nowS)]);
      const difference = await differenceIn(daemon, step);
      if (difference !== undefined) return `step ${index + 1} of ${steps.length}, ${step.type}: ${difference}`;
      const { hash } = await daemon.tip();
      if (hash !== step.tip)
        return `after step ${index + 1} of ${steps.length}, ${step.type}: its tip is ${hash}, not ${step.tip}`;
    }
    return undefined;
  } finally {
    await daemon.stop();
  }
}

async function differenceIn(daemon: Bitcoind, step: Step): Promise<string | undefined> {
  switch (step.type) {
    case 'block': {
      const said = await daemon.rpc.call('submitblock', [hexOf(step.raw)]);
      return said === null || said === 'duplicate' || said === 'inconclusive'
        ? undefined
        : `it refuses the block: ${String(said)}`;
    }
    case 'transaction':
    case 'package': {
      const refusal = await refusalOf(daemon, step);
      if ((refusal === undefined) === step.isTaken) return undefined;
      const txids = step.raws.map((raw) => `${decodeTransaction(raw).txid} ${hexOf(raw)}`);
      return step.isTaken ? `it refuses ${txids.join(' ')}: ${refusal}` : `it takes ${txids.join(' ')}`;
    }
    case 'invalidateblock':
    case 'reconsiderblock':
      await daemon.rpc.call(step.type, [step.hash]);
      return undefined;
  }
}

async function refusalOf(
  daemon: Bitcoind,
  step: Extract<Step, { type: 'transaction' | 'package' }>,
): Promise<string | undefined> {
  const hex = step.raws.map(hexOf);
  try {
    if (step.type === 'transaction') {
      await daemon.rpc.call('sendrawtransaction', [hex[0], 0, 21_000_000]);
      return undefined;
    }
    const answer = (await daemon.rpc.call('submitpackage', [hex, 0, 21_000_000])) as { package_msg: string };
    return answer.package_msg === 'success' ? undefined : JSON.stringify(answer);
  } catch (error) {
    if (error instanceof ChainRpcError) return error.message;
    throw error;
  }
}

function hexOf(bytes: Uint8Array): string {
  return toString(bytes, 'base16');
}
