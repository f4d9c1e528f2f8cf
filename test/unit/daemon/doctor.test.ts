/** The findings of `runnel doctor` that need a public network, or minutes. test/e2e/doctor.test.ts has the others. */
import { expect, it } from 'vitest';
import type { Sync } from '../../../src/api/contract/sync.ts';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { clockByPeers } from '../../../src/daemon/doctor/clock-check.ts';
import { checkPeers, examine, knowsProvider } from '../../../src/daemon/doctor/examine.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { exampleOutput, fakeNode } from '../../harness/api/fake-node.ts';

type Info = Partial<Output<'getinfo'>>;

/** Returns each check of a node on signet as one text. With `sync` the node is not up yet. */
async function findings(info: Info, sync?: Sync): Promise<Record<string, string>> {
  const { api } = fakeNode({
    getinfo: async () => ({ ...exampleOutput('getinfo'), network: 'signet', alarms: [], ...info }),
  });
  const checks = await examine({ api, startup: async () => sync?.text, sync: async () => sync });
  return Object.fromEntries(checks.map((each) => [each.name, `${each.status}: ${each.message} → ${each.advice}`]));
}

const circuit = '/ip4/1.2.3.4/tcp/9736/p2p/16Uiu2/p2p-circuit';

it.each<[Info, RegExp]>([
  [{ addresses: ['/ip4/192.168.1.20/tcp/9736', '127.0.0.1:9735', '[fe80::1]:9735', '100.64.0.1:9735'] }, /^warning/],
  [{ addresses: [] }, /^warning.*enough to pay and be paid.*lightning\.announce/],
  [{ addresses: ['127.0.0.1:9735'], network: 'regtest' }, /^ok/],
  [{ addresses: ['192.168.1.20:9735', '/ip4/1.2.3.4/tcp/9736'] }, /^ok.*1\.2\.3\.4/],
  [{ addresses: ['node.example:9735'] }, /^ok/],
  [{ addresses: [circuit], reachability: { status: 'relayed', relays: [] } }, /^ok.*through a relay/],
  [{ addresses: [circuit], reachability: { status: 'local', relays: [] } }, /^warning/],
  [{ addresses: [], tor: { mode: 'strict' } as Info['tor'] }, /^warning.*tor\.control/],
])('judges the reachability of %j', async (info, expected) => {
  expect((await findings(info)).reachability).toMatch(expected);
});

it.each<[Record<string, boolean>, RegExp]>([
  [{}, /^failed.*without a Bitcoin peer/],
  [{ '1.2.3.4:38333': true }, /^warning.*could hide blocks/],
  [{ '192.168.1.5:38333': true }, /^ok.*1 Bitcoin peer;/],
  [{ '1.2.3.4:38333': true, '5.6.7.8:38333': false }, /^ok.*reads whole blocks/],
  [{ '1.2.3.4:38333': true, '5.6.7.8:38333': true }, /^ok.*2 Bitcoin peers →/],
])('judges Bitcoin peers, with whether they serve filters: %j', async (peers, expected) => {
  const bitcoinPeers = Object.entries(peers).map(([address, hasFilters]) => ({ address, hasFilters }));
  expect((await findings({ bitcoinPeers })).chain).toMatch(expected);
});

it.each<[Sync, RegExp]>([
  [{ text: 'downloads headers', height: 7, percent: 3, secondsLeft: 60 }, /^warning.*wait/],
  [{ text: 'downloads headers', height: 7, percent: 3 }, /^failed/],
  [{ text: 'waits for Bitcoin peers: the last block is from yesterday' }, /^failed.*yesterday.*clock/],
])('judges a sync: %j', async (sync, expected) => {
  expect((await findings({}, sync)).chain).toMatch(expected);
});

it.each([
  ['tor_away', 'reachability'],
  ['tower_away', 'towers'],
  ['tower_behind', 'towers'],
  ['tower_refused', 'towers'],
  ['tower_check_failed', 'towers'],
  ['chain_old', 'chain'],
  ['cannot_broadcast', 'chain'],
  ['channel_frozen', 'node'],
])('fails for the alarm %s its check %s, with the advice of the alarm', async (code, name) => {
  const alarm = { code, message: 'the cause', advice: 'the cure' } as Output<'getinfo'>['alarms'][number];
  expect((await findings({ alarms: [alarm, alarm] }))[name]).toBe('failed: the cause (and 1 more alarm) → the cure');
});

it.each([
  [[], 'skipped'],
  [[1, 86_400], 'ok'],
  [[-86_400, 2, 86_400], 'ok'],
  [[0, 600, 610], 'warning'],
  [[-7_200, -7_200, 0], 'failed'],
])('judges the clock by peers whose own are %j seconds ahead', (offsets, status) => {
  const peers = () => offsets.map((clockOffsetSeconds) => ({ address: '', hasFilters: true, clockOffsetSeconds }));
  expect(clockByPeers({ peers }).status).toBe(status);
});

const GOSSIPING = { nodeId: '02', connected: true, features: '80', numChannels: 0 };

it.each<[Output<'peers'>['peers'], Record<string, string>, RegExp]>([
  [[], { network: 'signet' }, /^warning: .*no Lightning peer → it looks.*DNS/],
  [[], { network: 'signet', 'tor.mode': 'strict' }, /^warning.*check Tor/],
  [[{ ...GOSSIPING, connected: false }], { network: 'regtest' }, /^warning.*no Lightning peer → connect/],
  [[{ ...GOSSIPING, features: '' }], { network: 'regtest' }, /^warning.*none that shares gossip/],
  [[GOSSIPING, { ...GOSSIPING, features: '' }], { network: 'signet' }, /^ok.*2 Lightning peers.*gossip from 1/],
])('judges the Lightning peers %j with the settings %j', (peers, flags, expected) => {
  const { config } = loadConfig({ dataDir: '/nowhere', flags });
  const { status, message, advice } = checkPeers(peers, config);
  expect(`${status}: ${message} → ${advice}`).toMatch(expected);
  expect(knowsProvider(peers, config)).toBe(false);
});

it.each([
  ['signet', 0, 'warning'],
  ['signet', 500, 'ok'],
  ['regtest', 0, 'ok'],
])('judges peers on %s that have told of %d channels', (network, numGraphChannels, status) => {
  const { config } = loadConfig({ dataDir: '/nowhere', flags: { network } });
  expect(checkPeers([GOSSIPING], config, { numGraphChannels }).status).toBe(status);
});
