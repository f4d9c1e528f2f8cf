/** Reads the address and the options of `runnel fetch`. */
import { readFileSync } from 'node:fs';
import { pastedWord } from '../../common/input/clean.ts';
import { harmless } from '../../common/text.ts';
import { UsageError } from '../exit.ts';

export const example = 'runnel fetch https://api.example/quote --max-sat 10';

export interface RequestOptions {
  readonly request?: string;
  readonly header?: readonly string[];
  readonly data?: string;
}

/** Completes an address as people type it. On this machine, servers rarely have a certificate. */
export function urlOf(place: string): URL {
  const word = pastedWord(place);
  const [, scheme] = /^([a-z][a-z\d+.-]*):\/\//i.exec(word) ?? [];
  const isHere = /^(localhost|127\.[\d.]+|\[::1\])(:|\/|$)/i.test(word);
  const text = scheme === undefined ? `${isHere ? 'http' : 'https'}://${word}` : word;
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  throw new UsageError(`${harmless(place)}: expected an address that begins with https:// or http://`, example);
}

/** Makes a request of what the options say, like curl. JSON is known by its first character. */
export function requestOf({ request, header = [], data }: RequestOptions): RequestInit {
  const headers = new Headers();
  for (const line of header) {
    const [, name = '', value = ''] = /^([^:]+):(.*)$/s.exec(line) ?? [];
    try {
      headers.append(name.trim(), value.trim());
    } catch {
      throw new UsageError(`--header: expected a line such as 'Accept: text/csv'; got '${harmless(line)}'`, example);
    }
  }
  const body = data === undefined ? undefined : bodyOf(data);
  if (body !== undefined && !headers.has('content-type')) {
    const isJson = /^\s*[{[]/.test(new TextDecoder().decode(body));
    headers.set('content-type', isJson ? 'application/json' : 'application/x-www-form-urlencoded');
  }
  return { method: request ?? (body === undefined ? 'GET' : 'POST'), headers, ...(body && { body }) };
}

function bodyOf(data: string): Uint8Array<ArrayBuffer> {
  if (!data.startsWith('@')) return new TextEncoder().encode(data);
  try {
    return new Uint8Array(readFileSync(data.slice(1)));
  } catch (error) {
    throw new UsageError(`--data: the file cannot be read: ${(error as Error).message}`, example);
  }
}
