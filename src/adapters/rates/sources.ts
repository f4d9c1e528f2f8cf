/** Makes the sources of exchange rates that the settings name: servers and fixed rates. */
import { urlToHttpOptions } from 'node:url';
import { FIXED, SOURCE_TIMEOUT_MS, type RateSource } from '../../lightning/rates/rate.ts';
import type { Dialer } from '../tcp/dialer.ts';
import { readBody, sendRequest } from '../tcp/http.ts';
import { hostOf, readSource, type WebSource } from './source-text.ts';

/** A list of all currencies has some tens of kilobytes. */
export const MAX_ANSWER_BYTES = 1_048_576;

/** Returns the sources that the setting names. One that is named twice counts once, and all fixed rates are one. */
export function sourcesOf(texts: readonly string[], dialer: Dialer): RateSource[] {
  const all = [...new Set(texts)].map(readSource);
  const servers = all.filter((source) => 'url' in source).map((source) => webSource(source, dialer));
  const fixed = new Map(all.filter((source) => 'amount' in source).map(({ currency, amount }) => [currency, amount]));
  return fixed.size === 0
    ? servers
    : [...servers, { name: FIXED, ask: async (currency) => ({ rate: fixed.get(currency) }) }];
}

function webSource({ name, url, ratePath, timePath, currency: only }: WebSource, dialer: Dialer): RateSource {
  return {
    name,
    timeoutMs: dialer.timeFor(hostOf(new URL(url)), SOURCE_TIMEOUT_MS),
    async ask(currency, signal) {
      if (only !== undefined && only !== currency) return { rate: undefined };
      const filled = (text: string): string =>
        text.replaceAll('{currency}', currency.toLowerCase()).replaceAll('{CURRENCY}', currency);
      const json = await fetchJson(new URL(filled(url)), dialer, signal);
      return { rate: valueAt(json, filled(ratePath)), time: timePath && valueAt(json, filled(timePath)) };
    },
  };
}

/** Follows a path such as `result.*.c.0` or `$.data[0].price`. A `*` stands for the only member. */
function valueAt(json: unknown, path: string): unknown {
  let value = json;
  for (const step of path.replace(/^\$/, '').match(/[^.[\]]+/g) ?? []) {
    const members = new Map(typeof value === 'object' && value !== null ? Object.entries(value) : []);
    value = step === '*' && members.size === 1 ? [...members.values()][0] : members.get(step);
    if (value === undefined) throw new Error(`its answer has nothing at ${path}`);
  }
  return value;
}

/** Follows no redirect, since the owner has chosen this server and no other. */
async function fetchJson(url: URL, dialer: Dialer, signal: AbortSignal): Promise<unknown> {
  const headers = { host: url.host, accept: 'application/json', 'user-agent': 'Runnel' };
  const { auth } = urlToHttpOptions(url);
  const response = await sendRequest(url, { dialer, host: hostOf(url), signal, headers, auth });
  const { socket, statusCode } = response;
  try {
    if (statusCode !== 200) throw new Error(`it answers with status ${statusCode}`);
    return jsonOf(await readBody(response, MAX_ANSWER_BYTES));
  } finally {
    socket.destroy();
  }
}

function jsonOf(body: Buffer | undefined): unknown {
  if (body === undefined) throw new Error(`its answer has more than ${MAX_ANSWER_BYTES} bytes`);
  try {
    return JSON.parse(new TextDecoder().decode(body));
  } catch {
    throw new Error('its response is not JSON');
  }
}
