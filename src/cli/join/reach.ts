/** Tries the addresses of an invitation, and says whether an address or a port is at fault. */
import type { Dialer, Target } from '../../adapters/tcp/dialer.ts';
import { MAX_ENTRY_POINTS, type EntryPoint } from '../../common/input/invitation.ts';
import { messageOf } from '../../lightning/network/errors.ts';
import { exitStatus, NotDoneError } from '../exit.ts';

const DIAL_MS = 5_000;

/** `refused` shows that a machine has the address. `silent` may also be a firewall. */
export type Reach = 'open' | 'refused' | 'silent' | 'unknown name' | { readonly torProblem: string };

export async function reachOf(dialer: Dialer, target: Target): Promise<Reach> {
  try {
    (await dialer.dial(target, { signal: AbortSignal.timeout(dialer.timeFor(target.host, DIAL_MS)) })).destroy();
    return 'open';
  } catch (error) {
    const text = messageOf(error);
    if (dialer.needsTor(target.host)) return { torProblem: text };
    if (/ENOTFOUND|EAI_AGAIN/.test(text)) return 'unknown name';
    return text.includes('ECONNREFUSED') ? 'refused' : 'silent';
  }
}

/**
 * Returns the first few entry points whose ports are open, or the error that says why there are none. `answeringHost`
 * is known to have an open port.
 */
export async function openEntryPoints(
  dialer: Dialer,
  offered: readonly EntryPoint[],
  answeringHost?: string,
): Promise<EntryPoint[] | NotDoneError> {
  const tried = [...new Map(offered.map((each) => [`${each.nodeId}@${each.address}`, each])).values()].map((each) => {
    const target = targetOf(each.address);
    return { entryPoint: each, target, reach: reachOf(dialer, target) };
  });
  const open: EntryPoint[] = [];
  for (const { entryPoint, reach } of tried)
    if (open.length < MAX_ENTRY_POINTS && (await reach) === 'open') open.push(entryPoint);
  const [first] = tried;
  if (open.length > 0) return open;
  if (first === undefined) return noEntryPoint();
  const { host } = first.target;
  const others = await Promise.all(tried.filter(({ target }) => target.host === host).map(({ reach }) => reach));
  return unreachable('the node', first.target, await first.reach, host === answeringHost ? ['open'] : others);
}

function targetOf(multiaddr: string): Target {
  const [, kind, host = '', , port] = multiaddr.split('/');
  const [onion, onionPort] = host.split(':');
  return kind === 'onion3' ? { host: `${onion}.onion`, port: Number(onionPort) } : { host, port: Number(port) };
}

export function noEntryPoint(): NotDoneError {
  const [message, hint] = ['no other node of the mesh is running', 'ask whoever sent the link to start one'];
  return new NotDoneError(exitStatus.unreachable, 'no_entry_point', message, hint);
}

/** Explains why a port is not open. `others` are the results for other ports of the same host. */
export function unreachable(
  what: string,
  { host, port }: Target,
  reach: Reach,
  others: readonly Reach[],
): NotDoneError {
  if (typeof reach === 'object') return new NotDoneError(exitStatus.unreachable, 'tor_failed', reach.torProblem);
  const error = (fault: 'address' | 'port', message: string, hint: string): NotDoneError =>
    new NotDoneError(exitStatus.unreachable, `wrong_${fault}`, `the ${fault} is at fault: ${message}`, hint);
  if (reach === 'unknown name')
    return error(
      'address',
      `the name ${host} has no IP address`,
      'check your network, or ask for a link with an IP address',
    );
  if (reach === 'refused')
    return error(
      'port',
      `${host} answers, but ${what} does not listen on port ${port}`,
      'it has probably stopped: ask its owner to start it, or for a new link',
    );
  if (others.some((other) => other === 'open' || other === 'refused'))
    return error(
      'port',
      `${host} answers, but not on port ${port} of ${what}`,
      `a firewall must let TCP port ${port} through`,
    );
  return error(
    'address',
    `${host} does not answer`,
    'check that the other machine is on, that you are in the same network, and that its firewall lets connections in',
  );
}
