/** Speaks to eclair's HTTP API. */
import { z } from 'zod';
import { parseJson } from '../../../../../protocols/json.ts';
import { ForeignRefusal, unreachable } from '../driver.ts';

/** eclair has no API without a password. Only this machine reaches the API, and the coins are regtest's. */
export const ECLAIR_PASSWORD = 'eclair';

export type EclairCall = (method: string, form: Readonly<Record<string, string>>) => Promise<unknown>;

const refusal = z.object({ error: z.string() });

export function eclairHttp(apiPort: number): EclairCall {
  const headers = { authorization: `Basic ${Buffer.from(`:${ECLAIR_PASSWORD}`).toString('base64')}` };
  return async (method, form) => {
    const request = { method: 'POST', headers, body: new URLSearchParams(form) };
    const { isOk, text } = await fetch(`http://127.0.0.1:${apiPort}/${method}`, request)
      .then(async (response) => ({ isOk: response.ok, text: await response.text() }))
      .catch((error: unknown) => Promise.reject(unreachable('eclair', error)));
    // Some answers are bare text.
    const answer = parseJson(text) ?? text;
    if (!isOk) throw new ForeignRefusal('eclair', refusal.safeParse(answer).data?.error ?? text);
    return answer;
  };
}
