import { BlockList, isIP } from 'node:net';
import { failure } from '../../features/lnd/status.ts';

/**
 * Throws unless a call from this address meets a caveat. The time is the system's also in a test mesh, since clients
 * such as lncli add an expiry by their own clock.
 */
export function checkCaveat(caveat: string, clientAddress: string): void {
  const [condition = '', value = ''] = caveat.split(/ (.*)/s);
  const problem = problemOf(condition, value, clientAddress);
  if (problem !== undefined) throw failure(`caveat ${JSON.stringify(caveat.slice(0, 200))} not satisfied: ${problem}`);
}

function problemOf(condition: string, value: string, clientAddress: string): string | undefined {
  switch (condition) {
    case 'time-before':
      return /^\d{4}-\d\d-\d\dT/.test(value) && Date.now() < Date.parse(value) ? undefined : 'macaroon has expired';
    case 'ipaddr':
      return !value.includes('/') && isWithin(clientAddress, value)
        ? undefined
        : 'macaroon locked to different IP address';
    case 'iprange':
      return isWithin(clientAddress, value) ? undefined : 'macaroon locked to different IP range';
    default:
      return 'caveat not recognized';
  }
}

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 4 ? 'ipv4' : 'ipv6');

/** `range` is an address, with or without the length of a prefix. */
function isWithin(address: string, range: string): boolean {
  const [, network = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(range) ?? [];
  const maxBits = familyOf(network) === 'ipv4' ? 32 : 128;
  if (isIP(network) === 0 || Number(bits ?? 0) > maxBits) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits ?? maxBits), familyOf(network));
  return list.check(address, familyOf(address));
}
