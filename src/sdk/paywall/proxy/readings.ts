/** Servers read one request in different ways. The proxy cannot know which way its upstream takes, so it finds all. */
import type { IncomingHttpHeaders } from 'node:http';
import { unescape } from 'node:querystring';

const withSlashes = (path: string): string => path.replaceAll('\\', '/');
const withoutParameters = (path: string): string => path.replaceAll(/;[^/]*/g, '');

/** What some servers do to a path before they choose a route. Each step may be left out. */
const STEPS: readonly ((path: string) => string)[] = [
  // The proxy's own client does this to the path that it passes on.
  withSlashes,
  withoutParameters,
  unescape,
  unescape,
  withSlashes,
  withoutParameters,
  (path) => path.replace(/[;?#].*/s, ''),
  (path) => path.replaceAll(/\/{2,}/g, '/'),
];

/** These can lead anywhere: a beginning that is taken for a host, a segment of dots, a control character. */
const MISLEADING = /^\/\/|\/ *\.[. ]*(?:\/|$)|\p{Cc}/u;

/** Returns the segments of each path that a server may take this one for, or undefined if they cannot be told. */
export function pathReadings(path: string): (readonly string[])[] | undefined {
  const readings = new Set([path]);
  for (const step of STEPS) for (const reading of Array.from(readings)) readings.add(step(reading));
  const all = [...readings];
  return all.some((reading) => MISLEADING.test(reading)) ? undefined : all.map((text) => text.slice(1).split('/'));
}

/** CGI and its heirs read `_` in the name of a header as `-`. */
export const headerName = (name: string): string => name.replaceAll('_', '-');

/** Tells whether a request may name another method than its own: by a header, or by `_method` in its query or form. */
export function mayOverrideMethod(method: string, query: string, headers: IncomingHttpHeaders): boolean {
  if (Object.keys(headers).some((name) => /^x-(http-)?method(-override)?$/.test(headerName(name)))) return true;
  if (/[_.+ ]method\b/i.test(unescape(query))) return true;
  // Rack takes a body without a type for a form.
  const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;
  return method === 'POST' && hasBody && /^$|form|multipart/i.test(headers['content-type'] ?? '');
}
