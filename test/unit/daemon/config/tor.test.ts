import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CONFIG_FILE, loadConfig, type Config } from '../../../../src/daemon/config/config.ts';

const NAME = 'pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd';
const dataDir = mkdtempSync(join(tmpdir(), 'runnel-tor-config-'));
afterAll(() => rmSync(dataDir, { recursive: true }));

function load(flags: Readonly<Record<string, string>>, toml = ''): Config {
  writeFileSync(join(dataDir, CONFIG_FILE), toml);
  return loadConfig({ dataDir, flags }).config;
}

it('moves the listeners to loopback in the strict mode only', () => {
  const listeners = ({ listen, lightning, tower }: Config): string[] => [...listen, ...lightning.listen, tower.listen];
  expect(listeners(load({ 'tor.mode': 'strict' }))).toEqual([
    '/ip4/127.0.0.1/tcp/9736',
    '127.0.0.1:9735',
    '127.0.0.1:9911',
  ]);
  expect(listeners(load({ 'tor.mode': 'onion' }))).toEqual(listeners(load({})));
});

it.each([
  ['socks = 9150', { socks: '127.0.0.1:9150' }],
  ['socks = "socks5h://localhost:9150"', { socks: '127.0.0.1:9150' }],
  ['socks = "10.152.152.10:9050"', { socks: '10.152.152.10:9050' }],
  ['control = 9051', { control: '127.0.0.1:9051' }],
  ['control = "[::1]:9051"', { control: '[::1]:9051' }],
  ['control = "unix:/run/tor/control"', { control: '/run/tor/control' }],
])('reads %s', (line, expected) => {
  expect(load({}, `[tor]\nmode = "strict"\n${line}`).tor).toMatchObject(expected);
});

it('takes the addresses of a service from the torrc, and loopback in both families', () => {
  const flags = {
    announce: `/onion3/${NAME}:9736`,
    'lightning.announce': `${NAME}.onion:9735`,
    'lightning.listen': '[::1]:9735',
    'chain.rpc_url': 'http://[::1]:8332',
  };
  expect(load({ 'tor.mode': 'strict', ...flags }).lightning.announce).toEqual([`${NAME}.onion:9735`]);
});

it.each([
  ['listen', '/ip4/0.0.0.0/tcp/9736'],
  ['listen', '/dns4/127.0.0.1/tcp/9736'],
  ['lightning.listen', '127.0.0.1:1,[::]:9735'],
  ['lightning.listen', '127.example:9735'],
  ['tower.listen', '0.0.0.0:9911'],
  ['remote.listen', '0.0.0.0:9738'],
  ['chain.rpc_url', 'http://192.168.1.2:8332'],
  ['chain.rpc_url', 'http://localhost:8332'],
  ['announce', '/ip4/203.0.113.5/tcp/9736'],
  ['lightning.announce', 'node.example:9735'],
  ['tower.announce', '203.0.113.5:9911'],
])('refuses %s = %s in the strict mode', (name, value) => {
  const flags = { 'tower.enabled': 'true', [name]: value };
  expect(() => load({ 'tor.mode': 'strict', ...flags })).toThrow(
    new RegExp(`^${name}: expected .*, since tor.mode is strict, got`),
  );
  expect(load({ 'tor.mode': 'onion', ...flags }).tor.mode).toBe('onion');
});

it.each([
  [{ 'tor.socks': '9050' }, 'tor.socks: it has no effect without tor.mode'],
  [{ 'tor.mode': 'on' }, 'expected off, onion or strict'],
  [{ 'tor.mode': 'onion', 'tor.socks': 'tor.example:9050' }, 'expected an IP address and a port'],
  [{ 'tor.mode': 'onion', 'tor.control': '192.168.1.2:9051' }, 'expected a port of this machine'],
  [{ 'chain.rpc_url': `http://${NAME}.onion:8332` }, 'chain.rpc_url: expected an address that is not an onion address'],
  [{ 'lightning.listen': `${NAME}.onion:9735` }, 'lightning.listen: expected an address that is not an onion address'],
])('refuses %o', (flags, message) => {
  expect(() => load(flags)).toThrow(message);
});
