/**
 * Returns the part of an IP address that identifies one host:
 * - For IPv4, the result is the whole address, even if the input uses IPv4-mapped IPv6 notation.
 * - For IPv6, the result is the /64 network prefix.
 */
export function hostOf(address: string): string {
  const mapped = /^::ffff:([0-9.]+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  if (!address.includes(':')) return address;
  const [head = '', tail] = address.replace(/%.*$/, '').split('::');
  const groups = head === '' ? [] : head.split(':');
  const after = tail === undefined || tail === '' ? [] : tail.split(':');
  const zeros =
    tail === undefined ? [] : Array.from({ length: Math.max(0, 8 - groups.length - after.length) }, () => '0');
  return [...groups, ...zeros, ...after].slice(0, 4).join(':');
}

/** Returns true for a loopback IP address. A host name such as `127.example` does not match. */
export const isThisMachine = (address: string): boolean =>
  address === '::1' || /^127(?:\.\d{1,3}){3}$/.test(hostOf(address));
