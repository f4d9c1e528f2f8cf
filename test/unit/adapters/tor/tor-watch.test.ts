// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { onionKeyOf } from '../../../../src/adapters/tor/onion-key.ts';
import { BOOTSTRAP_MS, CHECK_MS, TorWatch, type TorWatchOptions } from '../../../../src/adapters/tor/tor-watch.ts';
import { Alarms } from '../../../../src/common/alarms/alarms.ts';
import { systemClock, type Clock } from '../../../../src/common/runtime/clock.ts';
import { freePorts } from '../../../../src/devnet/cluster/ports.ts';
import { noteLog, silentLog } from '../../../harness/node/node-parts.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';
import { askTor, describeWithTor, RealTor } from '../../../harness/tor/real-tor.ts';

const key = onionKeyOf(new Uint8Array(32).fill(1));
const PASSWORD = 'pä"ss \\word';
let folder: string;
let tor: FakeTor;
let aheadMs: number;
/** The checks follow each other quickly. */
const clock: Clock = {
  now: () => Date.now() + aheadMs,
  setTimer: (delayMs, callback) => systemClock.setTimer(delayMs === CHECK_MS ? 10 : delayMs, callback),
};

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-tor-'));
  tor = new FakeTor();
  tor.cookieFile = join(folder, 'cookie');
  aheadMs = 0;
});
afterEach(async () => {
  await tor.stop();
  rmSync(folder, { recursive: true, force: true });
});

function watching(options: Partial<TorWatchOptions> = {}) {
  const alarms = new Alarms({ logger: silentLog });
  const { logger, lines: added } = noteLog();
  const watch = new TorWatch({ socks: tor.socks, control: tor.control, clock, logger, ...options });
  watch.offer({ key, ports: new Map([[9735, '127.0.0.1:1']]) });
  watch.start(alarms);
  onTestFinished(() => watch.stop());
  return { watch, added, state: () => watch.status.state, alarm: () => alarms.list()[0]?.message };
}

it.each(['NULL', 'COOKIE,SAFECOOKIE', 'COOKIE', 'HASHEDPASSWORD'])(
  'logs in by %s, and adds the service again after Tor restarts',
  async (methods) => {
    tor.methods = methods;
    if (methods === 'HASHEDPASSWORD') tor.password = PASSWORD;
    await tor.start();
    const { state, alarm } = watching({
      ...(methods === 'HASHEDPASSWORD' && { password: PASSWORD }),
      ...(methods === 'COOKIE' && { cookieFile: tor.cookieFile }),
    });
    await expect.poll(state).toBe('ready');
    await tor.stop();
    await expect.poll(alarm).toMatch(/^Tor cannot be used: its SOCKS port .* \(tor.control\) fails/);
    await tor.start();
    await expect.poll(state).toBe('ready');
    expect([alarm(), ...tor.routes.keys()]).toEqual([undefined, `${key.host}:9735`]);
  },
);

it.each<[string, Partial<TorWatchOptions>, string]>([
  ['HASHEDPASSWORD', {}, 'it wants a password: set tor.password'],
  ['HASHEDPASSWORD', { password: 'wrong' }, 'it refuses AUTHENTICATE: Authentication failed'],
  ['COOKIE,SAFECOOKIE', { password: 'any' }, 'leave out tor.password'],
  ['COOKIE', {}, 'it wants a cookie without SAFECOOKIE: set tor.cookie_file'],
  ['NULL', { cookieFile: 'other' }, 'leave out tor.cookie_file'],
  ['SAFECOOKIE', { cookieFile: 'missing' }, "cannot be read (ENOENT): add this user to Tor's group"],
  ['SAFECOOKIE', { cookieFile: 'long' }, 'is not a Tor cookie'],
  ['SAFECOOKIE', { cookieFile: 'other' }, 'it does not know the cookie'],
])('keeps its key from a port with %s, given %o', async (methods, { cookieFile, ...options }, reason) => {
  writeFileSync(join(folder, 'other'), Buffer.alloc(32));
  writeFileSync(join(folder, 'long'), Buffer.alloc(33));
  tor.methods = methods;
  await tor.start();
  const { alarm } = watching({ ...options, cookieFile: cookieFile && join(folder, cookieFile) });
  await expect.poll(alarm).toContain(reason);
  expect(tor.commands.filter((line) => line.startsWith('ADD_ONION'))).toEqual([]);
});

it('says so if the two ports are mixed up', async () => {
  await tor.start();
  const socks = { ...tor.socks, port: Number(tor.control.split(':')[1]) };
  const { alarm } = watching({
    socks,
    control: `127.0.0.1:${tor.socks.port}`,
    clock: { ...clock, setTimer: (_, run) => systemClock.setTimer(200, run) },
  });
  await expect.poll(alarm).toMatch(/is not a SOCKS5 proxy.*is not a Tor control port/);
});

it('waits for the first circuit before it raises the alarm', async () => {
  tor.hasCircuit = false;
  await tor.start();
  const { watch, state, alarm } = watching();
  await expect.poll(() => watch.status).toEqual({ state: 'connecting', problem: 'it has no circuit to its network' });
  expect(alarm()).toBeUndefined();
  aheadMs = BOOTSTRAP_MS;
  await expect.poll(alarm).toContain('no circuit');
  tor.hasCircuit = true;
  await expect.poll(state).toBe('ready');
});

it('needs no GETINFO, keeps a service while another is refused, and shows no key', async () => {
  tor.refused = 'GETINFO';
  await tor.start();
  const { watch, state, alarm } = watching();
  await expect.poll(state).toBe('ready');
  tor.refused = 'ADD_ONION';
  watch.offer({ key: onionKeyOf(new Uint8Array(32)), ports: new Map([[9911, '127.0.0.1:1']]) });
  await expect.poll(alarm).toMatch(/fails: it refuses ADD_ONION: Command filtered$/);
  expect(tor.routes.size).toBe(1);
  tor.refused = undefined;
  await expect.poll(() => tor.routes.size).toBe(2);
  watch.stop();
  await expect.poll(() => tor.routes.size).toBe(0);
});

describeWithTor('a real Tor without a network', () => {
  it.each(['a cookie', 'a password', 'a socket'])(
    'makes the address that the key has, with %s, also after a crash',
    async (way) => {
      const home = join(folder, 'tör "a"');
      const control = way === 'a socket' ? join(folder, 'control') : `127.0.0.1:${(await freePorts(1))[0]}`;
      const real = new RealTor(home, [
        `ControlPort ${way === 'a socket' ? 'unix:' : ''}${control}`,
        way === 'a password'
          ? `HashedControlPassword ${askTor('--hash-password', PASSWORD)}`
          : 'CookieAuthentication 1',
      ]);
      onTestFinished(() => real.kill());
      // Without a network, Tor opens no SOCKS port.
      await Promise.all([tor.start(), real.start()]);
      const { watch, added, alarm } = watching({ control, ...(way === 'a password' && { password: PASSWORD }) });
      const offline = { state: 'connecting', problem: 'it has no circuit to its network' };
      await expect.poll(() => watch.status).toEqual(offline);
      await real.kill();
      await expect.poll(alarm).toContain('(tor.control) fails');
      await real.start();
      await expect.poll(() => watch.status).toEqual(offline);
      expect(added).toEqual([1, 2].map(() => `Tor offers the onion service ${key.host}`));
    },
  );
});
