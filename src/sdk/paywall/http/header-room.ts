/** Makes room in a 402 for what only its framework knows: the app's own headers, and the length of the URL. */
import type { Answer } from '../admission/answer.ts';

/** nginx reads the headers of an answer into a buffer of this size (`proxy_buffer_size`), and answers 502 to more. */
const BUFFER_BYTES = 4_096;
/** With a cache, that buffer begins with a record of 342 bytes, and with the upstream's name and the URL. */
const CACHE_BYTES = 400;
/** The status line, and the headers that the paywall and the server add later. */
const LATER_BYTES = 300;

/** Leaves the challenge with the intent `charge` out if the headers are too long, unless the client has asked for it. */
export function withRoomFor(answer: Answer, ownHeaders: object, url: string): Answer {
  const challenges = answer.headers['www-authenticate'];
  // L402 comes first for clients that name no ways to pay.
  if (typeof challenges !== 'object' || !challenges[0]?.startsWith('L402 ')) return answer;
  if (sizeOf(answer.headers) + sizeOf(ownHeaders) + url.length + CACHE_BYTES + LATER_BYTES <= BUFFER_BYTES)
    return answer;
  const needed = challenges.filter((challenge) => !challenge.includes(', intent="charge", '));
  return { ...answer, headers: { ...answer.headers, 'www-authenticate': needed } };
}

/** Returns the bytes of headers in HTTP/1.1. */
export const sizeOf = (headers: object): number =>
  Object.entries(headers)
    .flatMap(([name, values]) => [values].flat().map((value) => `${name}: ${String(value)}\r\n`))
    .join('').length;
