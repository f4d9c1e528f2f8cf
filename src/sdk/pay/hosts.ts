/** Reads which servers may be paid, and tells whether one is among them. */
import { pastedWord } from '../../common/input/clean.ts';
import { wrongOption } from './errors.ts';

/** Tells whether the budget names the host of a URL. */
export function isAllowed(hosts: readonly string[] | undefined, { host, hostname }: URL): boolean {
  if (hosts === undefined) return true;
  return hosts.some((allowed) => {
    const name = /:\d+$/.test(allowed) ? host : hostname;
    return allowed.startsWith('*.') ? name.endsWith(allowed.slice(1)) : name === allowed;
  });
}

/** A credential must not be read on its way. On this machine only its own programs could. */
export const isPrivate = ({ protocol, hostname }: URL): boolean =>
  protocol === 'https:' || /^(localhost|.*\.localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);

/** Returns the host that a person names, by itself or in an address. */
export function hostOf(text: string): string {
  const word = pastedWord(text);
  const url = /^https?:\/\//i.test(word) ? word : `https://${word}`;
  if (URL.canParse(url)) return new URL(url).host;
  throw wrongOption('host', 'a host such as api.example', text);
}

/** Returns the address of a server, to which the names of its tools can be added. */
export function serverAddress(server: string | URL): string {
  const text = typeof server === 'string' ? pastedWord(server) : String(server);
  if (!/^https?:\/\/[^/]/i.test(text) || !URL.canParse(text)) {
    throw wrongOption('server', 'the address of the MCP server, such as https://api.example/mcp', server);
  }
  const { origin, pathname } = new URL(text);
  return origin + pathname.replace(/\/+$/, '');
}

/** Reads a host as the budget names it. */
export function checkedHost(host: unknown): string {
  const text = typeof host === 'string' ? host.trim().toLowerCase() : '';
  const [, wildcard = '', rest = ''] = /^(\*\.)?(.+)$/.exec(text) ?? [];
  // An address in place of a host would never be equal to one.
  if (!/[\s/*@?#]/.test(rest) && URL.canParse(`https://${rest}`)) return wildcard + new URL(`https://${rest}`).host;
  throw wrongOption('hosts', 'hosts such as api.example or *.example, without https:// and path', host);
}
