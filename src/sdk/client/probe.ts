/** Asks one daemon whether it leads. */
import { parseJson } from '../../../protocols/json.ts';
import { READY_PATH } from '../../api/request-limits.ts';
import { callOver, send, type ClientOptions } from './transport.ts';

/** A daemon that takes longer than this to answer counts as frozen or cut off. */
const PROBE_TIMEOUT_MS = 2_000;

export type Probe =
  | { readonly state: 'ready'; readonly caller: string }
  | { readonly state: 'notReady' | 'silent'; readonly why: string };

/** Names whoever calls at an address. Two addresses with the same caller share their idempotency keys. */
export type Identify = (address: ClientOptions, signal: AbortSignal) => Promise<string>;

/** Never rejects. */
export async function probe(address: ClientOptions, identify: Identify): Promise<Probe> {
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  try {
    const { status, text } = await send(address, { method: 'GET', path: READY_PATH, body: undefined }, signal);
    const { ready } = Object(parseJson(text)) as { readonly ready?: unknown };
    if (status === 200 && ready === true) return { state: 'ready', caller: await identify(address, signal) };
    const what = ready === false ? 'does not lead, or is not up' : `answers ${READY_PATH} with HTTP status ${status}`;
    return { state: 'notReady', why: `${address.url} ${what}` };
  } catch (error) {
    return signal.aborted
      ? { state: 'silent', why: `${address.url} does not answer in time` }
      : { state: 'notReady', why: `${address.url}: ${(error as Error).message}` };
  }
}

export const byToken: Identify = ({ token }) => Promise.resolve(token);

/** Each machine has its own token that may do all, and all of those are one caller to the node. */
export const byAsking: Identify = async (address, signal) => {
  const { all } = (await callOver(address, 'showtoken', {}, signal)) as { readonly all: boolean };
  if (!all) return address.token;
  const { nodeId } = (await callOver(address, 'getinfo', {}, signal)) as { readonly nodeId: string };
  return `the owner of ${nodeId}`;
};
