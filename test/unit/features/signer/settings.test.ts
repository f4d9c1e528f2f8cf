import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readSignerSettings, settingsText } from '../../../../src/daemon/signer/settings.ts';
import { descriptorOf } from '../../../../src/devnet/testing/simulated/validating-signer.ts';
import { defaultSignerPolicy } from '../../../../src/features/signer/rules.ts';

const folder = mkdtempSync(join(tmpdir(), 'runnel-signer-settings-'));
afterAll(() => rmSync(folder, { recursive: true }));

const BASE = `network = "regtest"\ndescriptor = "${descriptorOf('owner')}"\nrpc_cookie_file = "cookie"\n`;

function read(text: string | Uint8Array) {
  writeFileSync(join(folder, 'signer.toml'), text);
  return readSignerSettings(folder);
}

it('has the default policy, listens only on this machine, and reads what it writes', () => {
  const settings = read(BASE);
  expect(settings).toMatchObject({
    ...defaultSignerPolicy,
    listen: '127.0.0.1:9739',
    rpcUrl: 'http://127.0.0.1:18443',
  });
  expect(read(settingsText(settings))).toEqual(settings);
});

it.each([
  ['daily_limit_sat = 250 000', { dailyLimitSat: 250_000n }],
  ['daily_limit_sat = "0.01 btc"', { dailyLimitSat: 1_000_000n }],
  ['daily-limit-sat = 0', { dailyLimitSat: 0n }],
  ['listen = "0.0.0.0"', { listen: '0.0.0.0:9739' }],
  ['rpc_url = "10.0.0.2:8332"', { rpcUrl: 'http://10.0.0.2:8332' }],
])('reads %s', (line, expected) => {
  expect(read(`${BASE}${line}\n`)).toMatchObject(expected);
});

it('reads a file that Windows has saved', () => {
  const text = `\ufeff${BASE}daily_channels = 7\n`.replaceAll('\n', '\r\n');
  for (const encoding of ['utf8', 'utf16le'] as const) expect(read(Buffer.from(text, encoding)).dailyChannels).toBe(7);
});

it.each([
  ['daily_limit = 5', /daily_limit \(in .*there is no such key; expected one of .*daily_limit_sat/],
  ['daily_limit_sat = 100.000', /daily_limit_sat \(in .*100/],
  ['daily_limit_sat = -1', /daily_limit_sat \(in .*expected/],
  ['daily_limit_sat = 1\ndailyLimitSat = 2', /given twice/],
  ['rpc_user = "me"\nrpc_password = "secret"', /either bitcoind's cookie file, or rpc_user/],
  ['rpc_url = "http://me:secret@10.0.0.2:8332"', /rpc_url \(in .*without a login/],
  ['[policy]\ndaily_limit_sat = 5', /policy \(in .*no such key/],
  ['min_depth = ', /is not valid TOML: line 4/],
])('refuses %j, and names the cause', (line, cause) => {
  expect(() => read(`${BASE}${line}\n`)).toThrow(cause);
});

it('refuses a descriptor of another network', () => {
  expect(() => read(BASE.replace('regtest', 'mainnet'))).toThrow(/^descriptor \(in /);
});
