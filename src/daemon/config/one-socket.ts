import { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';

/**
 * Lets a setting for one socket also take `0.0.0.0` and `[::]` at one port, as a list or separated by a comma. The
 * result is `[::]`, which accepts both IPv4 and IPv6.
 */
export const oneSocket = (address: z.ZodString): z.ZodType<string, string | readonly string[]> =>
  z.preprocess((value: string | readonly string[]) => {
    const texts: unknown = typeof value === 'string' ? value.split(',') : value;
    if (!Array.isArray(texts) || texts.length !== 2) return value;
    const pair = texts.map((text) => fromHostPort(String(text).trim()));
    const [ipv4, ipv6] = ['0.0.0.0', '::'].map((host) => pair.find((each) => each?.host === host));
    return ipv4 !== undefined && ipv4.port === ipv6?.port ? `[::]:${ipv4.port}` : value;
  }, address);
