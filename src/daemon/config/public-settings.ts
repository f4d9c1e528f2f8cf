/** Declares the table `[public]` of the configuration. */
import { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { list, toggle } from '../../api/setting-values.ts';
import { addressName, publicUrl } from '../../common/input/own-address.ts';
import { oneSocket } from './one-socket.ts';

const LISTEN_ERROR = 'expected host:port such as 127.0.0.1:9780';

export const publicSettings = z
  .strictObject({
    listen: oneSocket(
      z.string({ error: LISTEN_ERROR }).refine((text) => fromHostPort(text) !== undefined, { error: LISTEN_ERROR }),
    )
      .optional()
      .describe('Address of a plain HTTP port for payers, as host:port; it does not expose the API (default: none)'),
    url: publicUrl.optional().describe('URL at which payers reach the public port, such as https://example.com'),
    names: list(addressName, 1_000, 'alice')
      .default([])
      .describe('Names of your Lightning addresses: alice gives alice@example.com'),
    behindProxy: toggle.describe("Read each client's IP address from the X-Forwarded-For header of a reverse proxy"),
  })
  .describe('The public port');

/** Returns a line for each setting that needs another one. */
export function publicContradictions(
  { listen, url, names }: z.output<typeof publicSettings>,
  isTowerOnly: boolean,
): string[] {
  return [
    listen === undefined &&
      (url !== undefined || names.length > 0) &&
      `public.listen: ${LISTEN_ERROR}, since public.url and public.names have no effect without it`,
    url === undefined &&
      names.length > 0 &&
      'public.url: expected a URL such as https://example.com, whose host is the domain of public.names',
    listen !== undefined && isTowerOnly && 'public.listen and tower.only: a watchtower without a node cannot be paid',
  ].filter((problem) => problem !== false);
}
