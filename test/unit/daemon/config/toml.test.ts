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
  ['[policy]\nfee_ppm = 2,000', /line 2.*digits alone/],
  ['[policy]\nfee_ppm = 2 000', /line 2.*digits alone/],
  ['[channel]\nmax_funding_sat = 1.000.000', /line 2.*digits alone/],
  ['[channel]\nmax_funding_sat = 0.1 btc', /line 2.*without a unit/],
  ['alias =\u00a0"shop"', /line 1.*no-break space/],
  ['color = #ff0000', /line 1.*colour in quotes/],
  ['alias = “shop”', /line 1.*straight quotes/],
])('%j is refused with its cause', (text, cause) => {
  expect(() => load(text)).toThrow(cause);
});

it('a flag with a point for thousands is refused too', () => {
  expect(() => load('', { 'policy.fee_ppm': '2.000' })).toThrow('2 or 2000 without a point');
});
