/** Starts a rehearsal of the first day in namespaces of its own, from which no interface leads out. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { hexOf } from '../../../protocols/hex.ts';
import { BLOCK_SECONDS, checkpointAt, EASIEST_BITS, MAINNET } from './chain.ts';
import { RESOLVER } from './dns.ts';
import { PUBLIC_NETWORK } from './internet.ts';
import type { Line, Plan, Report, Setting } from './plan.ts';

const env = { PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin` };
const UNSHARE = ['--user', '--map-root-user', '--net', '--mount'];
/**
 * Lays files over others, each pair up to `--`, and runs the rest. A name service that answers on a Unix socket would
 * lead out of the namespace, so nscd is hidden, and `nsswitch.conf` names only the DNS.
 */
const ENTER = `ip link set lo up
ip route add local ${PUBLIC_NETWORK} dev lo
[ ! -d /run/nscd ] || mount -t tmpfs none /run/nscd
while [ "$1" != -- ]; do mount --bind "$1" "$2"; shift 2; done
shift
exec "$@"`;
const NAME_SERVICE = { '/etc/resolv.conf': `nameserver ${RESOLVER}\n`, '/etc/nsswitch.conf': 'hosts: dns\n' };

const inNamespace = (...args: string[]): string[] => [...UNSHARE, 'sh', '-ec', ENTER, 'sh', ...args];

/** Says why this machine cannot play a rehearsal, or returns undefined if it can. */
export function obstacle(): string | undefined {
  const mounts = Object.keys(NAME_SERVICE).flatMap((path) => [path, path]);
  const { status, stderr, error } = spawnSync('unshare', inNamespace(...mounts, '--', 'true'), { env });
  if (status === 0) return undefined;
  const reason = error?.message ?? String(stderr).trim().split('\n')[0];
  return `needs Linux, user namespaces and ./scripts/install-nftables: ${reason}`;
}

/** Returns the bundles of a build that know mainnet, with the stand-in's checkpoint and limit of the proof of work. */
function easedBundles(root: string, checkpointSeconds: number): [path: string, text: string][] {
  const folder = realpathSync(join(root, 'dist/programs'));
  const values = new RegExp(`(height:\\s*${MAINNET.checkpoint.height},\\s*header:)[^}]*\\},\\s*easiestBits:\\s*\\d+`);
  const eased = `$1"${hexOf(checkpointAt(checkpointSeconds))}"},easiestBits:${EASIEST_BITS}`;
  const bundles = readdirSync(folder).flatMap((name): [string, string][] => {
    const text = readFileSync(join(folder, name), 'utf8');
    return values.test(text) ? [[join(folder, name), text.replace(values, eased)]] : [];
  });
  if (bundles.length === 0) throw new Error(`no bundle in ${folder} has mainnet's checkpoint: build it again`);
  return bundles;
}

/**
 * Plays the story with the stand-ins of a built checkout. Rejects with the ends of the nodes' logs if a step fails, and
 * then leaves their folder.
 */
export async function rehearse(
  checkout: string,
  plan: Plan,
  onStep: (step: string) => void,
  node: string = process.execPath,
): Promise<Report> {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-first-day-'));
  const checkpointSeconds = Math.floor(Date.now() / 1_000) - (plan.numHeaders + 1) * BLOCK_SECONDS;
  const setting: Setting = { folder, checkpointSeconds, ...plan };
  const bundles = new Map([checkout, plan.program].flatMap((root) => easedBundles(root, checkpointSeconds)));
  const mounts = [...Object.entries(NAME_SERVICE), ...bundles].flatMap(([path, text], index) => {
    const copy = join(folder, `overlay-${index}`);
    writeFileSync(copy, text);
    return [copy, path];
  });
  const world = [node, join(checkout, 'dist/scripts/bench/first-day/world.js'), JSON.stringify(setting)];
  const child = spawn('unshare', inNamespace(...mounts, '--', ...world), { env });
  const ended = once(child, 'close');
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  let report: Report | undefined;
  for await (const text of createInterface({ input: child.stdout })) {
    const line = JSON.parse(text) as Line;
    if ('step' in line) onStep(line.step);
    else ({ report } = line);
  }
  await ended;
  if (report === undefined) throw new Error(`the dry run has failed, and its logs are in ${folder}:\n${errors}`);
  rmSync(folder, { recursive: true, force: true });
  return report;
}
