/** Speaks to lnd's REST API. */
import { z } from 'zod';
import { parseJson } from '../../../../../protocols/json.ts';
import { ForeignRefusal, unreachable } from '../driver.ts';

/** Calls a method. Of a method that goes on telling, it resolves with what that tells first. */
export type LndCall = (method: string, path: string, body?: object) => Promise<unknown>;

const refusal = z.object({ message: z.string() });
/** A stream has a line of JSON for each thing that it tells. */
const streamed = z.union([z.strictObject({ result: z.looseObject({}) }), z.strictObject({ error: refusal })]);

export function lndRest(url: string): LndCall {
  return async (method, path, body) => {
    const { isOk, text } = await ask(`${url}${path}`, { method, ...(body && { body: JSON.stringify(body) }) });
    const answer = parseJson(text);
    const told = streamed.safeParse(answer).data;
    if (told !== undefined && 'error' in told) throw new ForeignRefusal('lnd', told.error.message);
    if (!isOk) throw new ForeignRefusal('lnd', refusal.safeParse(answer).data?.message ?? text);
    return told?.result ?? answer;
  };
}

/** Reads an answer up to its end, or to the end of a stream's first line. */
async function ask(url: string, request: RequestInit): Promise<{ isOk: boolean; text: string }> {
  try {
    const response = await fetch(url, request);
    let text = '';
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk;
      if (/^\{"(result|error)"/.test(text) && text.includes('\n')) {
        return { isOk: response.ok, text: text.slice(0, text.indexOf('\n')) };
      }
    }
    return { isOk: response.ok, text };
  } catch (error) {
    throw unreachable('lnd', error);
  }
}
