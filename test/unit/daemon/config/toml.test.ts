import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CONFIG_FILE, loadConfig, type Config } from '../../../../src/daemon/config/config.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'runnel-toml-'));
afterAll(() => rmSync(dataDir, { recursive: true }));

function load(text: string, flags: Record<string, string> = {}): Config {
  writeFileSync(join(dataDir, CONFIG_FILE), text);
  return loadConfig({ dataDir, flags }).config;
}

it.each(['2000', '2_000', '2000.0', '2000.000', '2e3', '2000 # not 2.000'])('fee_ppm = %s is 2000', (number) => {
  expect(load(`alias = "a = 2.000 b"\n[policy]\nfee_ppm = ${number}`)).toMatchObject({
    alias: 'a = 2.000 b',
    policy: { feePpm: 2_000 },
  });
});

it.each([
  [
    '[policy]\nfee_base_msat = 1.000\nfee_ppm = 2.000',
    /fee_base_msat.*1 or 1000 without a point.*\n.*fee_ppm.*2 or 2000 without/,
  ],
  ['policy = { fee_ppm=20.000 }', /fee_ppm.*20 or 20000 without a point/],
  ['[policy]\nfee_ppm = 2,000', /fee_ppm.*without a comma or a point/],
  ['[policy]\nfee_ppm = 2.000 ppm', /fee_ppm.*without a comma or a point/],
  ['[policy]\nfee_ppm = 20 sat', /fee_ppm.*such as 500 or 500 ppm/],
  ['[policy]\ncltv_expiry_delta = 2 000', /line 2.*digits alone/],
  ['network = "testnet"', /two testnets: expected testnet4, or test for testnet3/],
  ['announce = "node.example"', /belongs in lightning.announce/],
  ['listen = "/ip4/0.0.0.0/tcp/0"\nannounce = "/dns4/node.example"', /announce.*no single fixed port/],
  ['[lightning]\nlisten = "0.0.0.0:1, 0.0.0.0:2"\nannounce = "node.example"', /announce.*no single fixed port/],
  [
    '[chain]\nrpc_url = "http://me:a@host:1"\nrpc_password = "b"',
    /holds a login, and chain.rpc_password gives another/,
  ],
  ['[chain]\nrpc_url = "https://me:s/e@cret@host:1"', /an http URL.*got "https:\/\/host:1"$/],
  ['[channel]\nmax_funding_sat = 500,000', /max_funding_sat.*without a comma/],
  ['[policy]\nfee_base_msat = 12.500 sat', /12500 msat or 12500 sat/],
  ['[chain]\npoll_interval_ms = 1.500 s', /poll_interval_ms.*a duration such as/],
  ['[rates]\nmax_age_seconds = "2 months"', /max_age_seconds.*a duration such as/],
  ['[policy]\nfee_ppm = 1\nfeePpm = 2', /policy.fee_ppm .*given twice/],
  ['[chain]\nliquidity.max_price_sat = 700', /put max_price_sat under \[liquidity\]$/],
  ['[chain]\nalias = "shop"', /put alias above the first table$/],
  ['fee_ppm = 7', /put fee_ppm under \[policy\] or under \[provider\]$/],
  ['[log]\nlevel = "info"\n[log]\nformat = "json"', /line 3.*\[log\] appears twice: move these lines/],
  ['alias = "a"\nalias = "b"', /line 2.*alias is given twice/],
  ['[cold]\ndescriptor = tr([00000000/86h]key/0/*)', /line 2.*put it in quotes$/],
  ['alias =\u00a0"shop"', /line 1.*no-break space/],
  ['alias = "a"\rapi_port = 1', /got CR alone/],
  ['```toml\nalias = "a"\n```', /line 1.*no code fence/],
  ['color = #ff0000', /line 1.*colour in quotes/],
  ['alias = “shop”', /line 1.*straight quotes/],
])('%j is refused with its cause', (text, cause) => {
  expect(() => load(text)).toThrow(cause);
});

it.each([
  ['[channel]\nmax_funding_sat = 2 000 000 # two million\r\n', { channel: { maxFundingSat: 2_000_000n } }],
  ['[channel]\nmaxFundingSat = 0.1 btc\nprivate = Yes', { channel: { maxFundingSat: 10_000_000n, private: true } }],
  ['[chain]\npoll-interval-ms = 2s', { chain: { pollIntervalMs: 2_000 } }],
  ['[jamming]\nheld_seconds = "2 min"\nslots_percent = 40%', { jamming: { heldSeconds: 120, slotsPercent: 40 } }],
  ['network = "Mainnet"\ncolor = ff8800', { network: 'main', color: '#ff8800' }],
  ['network = "testnet3"\n[chain]\npeers = "10.0.0.1"', { network: 'test', chain: { peers: ['10.0.0.1:18333'] } }],
  ['[policy]\nfee_ppm = 2 000 ppm', { policy: { feePpm: 2_000 } }],
  ['[channel]\nreserve_ppm = 1.5%', { channel: { reservePpm: 15_000 } }],
  ['announce = "/dns4/node.example"', { announce: ['/dns4/node.example/tcp/9736'] }],
  [
    '[lightning]\nlisten = "0.0.0.0:9800"\nannounce = ["node.example", "2001:db8::1", "192.0.2.1:5"]',
    { lightning: { announce: ['node.example:9800', '[2001:db8::1]:9800', '192.0.2.1:5'] } },
  ],
  [
    '[chain]\nrpc_url = "http://me:p%40ss/w@rd:1@127.0.0.1:8332"',
    { chain: { rpcUrl: 'http://127.0.0.1:8332', rpcUser: 'me', rpcPassword: 'p@ss/w@rd:1' } },
  ],
  ['network = "Signet"\napiPort = 1', { network: 'signet', apiPort: 1 }],
  ['[rates]\nsources = "fixed:90000eur"', { rates: { sources: ['fixed:90000eur'] } }],
  [
    "alias = '''\na_sat = 1 000'''\n[tower]\nmin_gain_sat = 1k",
    { alias: 'a_sat = 1 000', tower: { minGainSat: 1_000n } },
  ],
])('%j is read as commands would read it', (text, expected) => {
  expect(load(text)).toMatchObject(expected);
});

it('a flag takes a duration', () => {
  expect(load('', { 'rates.max_age_seconds': '2h' }).rates.maxAgeSeconds).toBe(7_200);
});

it('a flag with a point for thousands is refused too', () => {
  expect(() => load('', { 'policy.fee_ppm': '2.000' })).toThrow('2 or 2000 without a point');
});

it('flags and variables take the same forms, and a password in a flag gets a warning that does not show it', () => {
  writeFileSync(join(dataDir, CONFIG_FILE), '');
  const { config, warnings } = loadConfig({
    dataDir,
    flags: { 'chain.rpc_url': 'me:secret@127.0.0.1:8332', color: '112233' },
    environment: {
      RUNNEL_NETWORK: 'mainnet',
      RUNNEL_POLICY_FEE_PPM: '500 ppm',
      RUNNEL_LIGHTNING_ANNOUNCE: 'node.example',
    },
  });
  expect(config).toMatchObject({
    network: 'main',
    color: '#112233',
    chain: { rpcUrl: 'http://127.0.0.1:8332', rpcPassword: 'secret' },
    policy: { feePpm: 500 },
    lightning: { announce: ['node.example:9735'] },
  });
  expect(warnings).toEqual([expect.stringMatching(/^(?!.*secret).*can read the password in --chain-rpc-url/)]);
});
