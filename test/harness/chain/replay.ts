/** Leads a bitcoind through the history of an embedded chain, at the same times of day. It must say the same of each step. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeTransaction } from '../../../src/devnet/regtest/consensus/transaction.ts';
import { Bitcoind } from './bitcoind.ts';
import type { History, Step } from './histories.ts';

interface Answer {
  readonly result: unknown;
  readonly error: { readonly message: string } | null;
}

interface Call {
  readonly method: string;
  readonly params: readonly unknown[];
  /** Says how the answer differs from what the embedded chain did. */
  differenceIn(answer: Answer): string | undefined;
}

/** bitcoind takes requests of up to 32 MB, and a block in hex has up to 8 MB. */
const BATCH_BYTES = 16_000_000;

/** Many tests do the same to their chains. These are the outcomes, by the hash of the history. */
const outcomes = new Map<string, Promise<string | undefined>>();

/** Leads a new bitcoind through the history, unless one has been through it. Returns the first difference. */
export function replay(history: History): Promise<string | undefined> {
  const text = JSON.stringify(history, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key];
    return original instanceof Uint8Array ? hexOf(original) : value;
  });
  const key = createHash('sha256').update(text).digest('hex');
  if (!outcomes.has(key)) outcomes.set(key, firstDifference(callsOf(history)));
  return outcomes.get(key)!;
}

async function firstDifference(calls: Call[]): Promise<string | undefined> {
  const daemon = await Bitcoind.start({ args: ['-persistmempool=0', '-maxsigcachesize=1'] });
  try {
    while (calls.length > 0) {
      const requests: string[] = [];
      let bytes = 0;
      for (const [id, { method, params }] of calls.entries()) {
        requests.push(JSON.stringify({ id, method, params }));
        if ((bytes += requests[id]!.length) > BATCH_BYTES) break;
      }
      // bitcoind runs the calls of a batch in their order, and answers in that order.
      const response = await fetch(daemon.url, {
        method: 'POST',
        headers: { authorization: `Basic ${readFileSync(daemon.cookieFile, 'base64')}`, connection: 'close' },
        body: `[${requests.join()}]`,
      });
      const answers = (await response.json()) as Answer[];
      for (const [id, call] of calls.splice(0, requests.length).entries()) {
        const difference = call.differenceIn(answers[id]!);
        if (difference !== undefined) return difference;
      }
    }
    return undefined;
  } finally {
    await daemon.stop();
  }
}

function callsOf({ base, steps, hasUsualMempool }: History): Call[] {
  let nowS = steps[0]!.nowS;
  const calls = [plainCall('setmocktime', nowS), ...base.map((raw) => callOf({ type: 'block', raw }))];
  for (const [index, step] of steps.entries()) {
    if (!hasUsualMempool && (step.type === 'transaction' || step.type === 'package')) continue;
    if (step.nowS !== nowS) calls.push(plainCall('setmocktime', (nowS = step.nowS)));
    for (const call of [callOf(step), tipCall(step.tip)]) {
      const differenceIn = (answer: Answer): string | undefined => {
        const difference = call.differenceIn(answer);
        return difference && `step ${index + 1} of ${steps.length}, ${step.type}: ${difference}`;
      };
      calls.push({ ...call, differenceIn });
    }
  }
  return calls;
}

const plainCall = (method: string, ...params: unknown[]): Call => ({
  method,
  params,
  differenceIn: ({ error }) => error?.message,
});

const tipCall = (tip: string): Call => ({
  ...plainCall('getbestblockhash'),
  differenceIn: ({ result }) => (result === tip ? undefined : `its tip is then ${String(result)}, not ${tip}`),
});

function callOf(step: Step): Call {
  switch (step.type) {
    case 'block':
      return {
        ...plainCall('submitblock', hexOf(step.raw)),
        differenceIn({ result, error }) {
          const said = error?.message ?? result;
          return said === null || said === 'duplicate' || said === 'inconclusive'
            ? undefined
            : `it refuses the block: ${String(said)}`;
        },
      };
    case 'transaction':
    case 'package': {
      const hex = step.raws.map((raw) => hexOf(raw));
      const isPackage = step.type === 'package';
      return {
        ...plainCall(isPackage ? 'submitpackage' : 'sendrawtransaction', isPackage ? hex : hex[0], 0, 21_000_000),
        differenceIn({ result, error }) {
          const isTaken = !error && (!isPackage || (result as { package_msg: string }).package_msg === 'success');
          if (isTaken === step.isTaken) return undefined;
          const txids = step.raws.map((raw) => `${decodeTransaction(raw).txid} ${hexOf(raw)}`).join(' ');
          return isTaken ? `it takes ${txids}` : `it refuses ${txids}: ${error?.message ?? JSON.stringify(result)}`;
        },
      };
    }
    case 'invalidateblock':
    case 'reconsiderblock':
      return plainCall(step.type, step.hash);
  }
}
