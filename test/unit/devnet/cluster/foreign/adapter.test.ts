/**
 * The answers in `recorded` come from a cluster that ran the line alice, bob, carol (lnd 0.21.2), dave (Core Lightning
 * 26.06.6), erin (eclair 0.13.0). They are cut to the fields that the drivers know, and lists to their last two entries.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { NodeEvent } from '../../../../../src/api/events.ts';
import { outputJson } from '../../../../../src/api/output-json.ts';
import {
  implementationTitles,
  implementations,
  type Implementation,
} from '../../../../../src/devnet/cluster/choices.ts';
import { Names } from '../../../../../src/devnet/cluster/foreign/adapter/names.ts';
import { adapterApi } from '../../../../../src/devnet/cluster/foreign/adapter/serve.ts';
import { Watcher } from '../../../../../src/devnet/cluster/foreign/adapter/watcher.ts';
import { ClnDriver } from '../../../../../src/devnet/cluster/foreign/cln/driver.ts';
import { ForeignRefusal, type Driver } from '../../../../../src/devnet/cluster/foreign/driver.ts';
import { EclairDriver } from '../../../../../src/devnet/cluster/foreign/eclair/driver.ts';
import { LndDriver } from '../../../../../src/devnet/cluster/foreign/lnd/driver.ts';
import { contract, type Api } from '../../../../../src/features/all/contract.ts';

const ALIASES = { lnd: 'carol', cln: 'dave', eclair: 'erin' } as const;
const [CAROL_DAVE, DAVE_ERIN] = ['410x4x0', '410x3x0'];

const recorded = (implementation: Implementation) =>
  JSON.parse(readFileSync(new URL(`recorded/${implementation}.json`, import.meta.url), 'utf8'));

/** Makes an adapter whose node gives the recorded answers, which a test may change. An error among them is thrown. */
function replay(implementation: Implementation) {
  const answers = recorded(implementation);
  const calls: [name: string, asked: unknown][] = [];
  const call = async (name: string, asked: unknown): Promise<unknown> => {
    calls.push([name, asked]);
    if (answers[name] instanceof Error) throw answers[name];
    return answers[name];
  };
  const drivers: Record<Implementation, Driver> = {
    lnd: new LndDriver((method, path, body) => call(`${method} ${path.replace(/\?.*|\/[0-9a-f]{10,}$/, '')}`, body)),
    cln: new ClnDriver(call),
    eclair: new EclairDriver(call),
  };
  const driver = drivers[implementation];
  const events: NodeEvent[] = [];
  const shared = {
    driver,
    publish: (event: NodeEvent) => void events.push(event),
    blockHash: async () => '00'.repeat(32),
  };
  const watcher = new Watcher(shared);
  const api: Api = adapterApi({
    ...shared,
    title: implementationTitles[implementation],
    alias: ALIASES[implementation],
    address: '127.0.0.1:9735',
    commandPath: '/mesh/cli',
    names: new Names(driver),
    watcher,
    apiPort: () => 9_737,
    stop: () => {},
  });
  return { api, answers, calls, events, watcher };
}

const channelOf = async (implementation: Implementation, id: string) =>
  (await replay(implementation).api.channels({})).channels.find(({ shortChannelId }) => shortChannelId === id)!;

/** Each asks for 1,234,567 msat. */
const invoices = {
  ofEclair: recorded('eclair').createinvoice.serialized as string,
  ofLnd: recorded('lnd')['POST /v1/invoices'].payment_request as string,
};

describe.each(implementations)('the adapter of %s', (implementation) => {
  it.each([
    'getinfo',
    'overview',
    'balance',
    'newaddress',
    'peers',
    'channels',
    'graph',
    'invoices',
    'payments',
  ] as const)('answers %s as the contract says', async (name) => {
    const json = outputJson(contract[name].output, await replay(implementation).api[name]({}));
    expect(contract[name].output.safeParse(json).error).toBeUndefined();
  });

  it('knows the same graph as the others', async () => {
    const graphOf = async (of: Implementation) => {
      const { nodes, channels } = await replay(of).api.graph({});
      const edges = channels.map((each) => ({ ...each, capacitySat: undefined }));
      return [
        nodes.map(({ alias }) => alias).sort(),
        edges.sort((a, b) => a.shortChannelId.localeCompare(b.shortChannelId)),
      ];
    };
    const [aliases, edges] = await graphOf(implementation);
    expect(aliases).toEqual(['alice', 'bob', 'carol', 'dave', 'erin']);
    expect(edges).toHaveLength(4);
    expect(edges).toEqual((await graphOf(implementation === 'lnd' ? 'cln' : 'lnd'))[1]);
  });

  it('refuses by name what it does not offer, and asks the node nothing', async () => {
    const { api, calls } = replay(implementation);
    await expect(api.journal({ channel: 'bob' })).rejects.toMatchObject({
      code: 'not_offered',
      message: expect.stringContaining(
        `${implementationTitles[implementation]}, for which Runnel does not offer \`journal\``,
      ),
      hint: expect.stringContaining('/mesh/cli'),
    });
    await expect(api.invoice({ blind: true })).rejects.toThrow('`invoice` with blind');
    expect(calls).toEqual([]);
  });
});

describe('the two ends of a channel', () => {
  it('agree to the msat between Core Lightning and eclair', async () => {
    const [dave, erin] = [await channelOf('cln', DAVE_ERIN), await channelOf('eclair', DAVE_ERIN)];
    const { channelId, fundingOutpoint } = dave;
    const same = { channelId, fundingOutpoint, state: 'normal', connection: 'online', capacitySat: 10_000_000n };
    expect(dave).toMatchObject({ ...same, opener: 'local', localMsat: 4_977_828_116n, remoteMsat: 5_022_171_884n });
    expect(erin).toMatchObject({ ...same, opener: 'remote', localMsat: 5_022_171_884n, remoteMsat: 4_977_828_116n });
  });

  it("agree to the satoshi where lnd has opened it, which leaves the commitment's fee out of its balance", async () => {
    const [carol, dave] = [await channelOf('lnd', CAROL_DAVE), await channelOf('cln', CAROL_DAVE)];
    expect(carol).toMatchObject({ channelId: dave.channelId, alias: 'dave', localMsat: 4_992_080_000n });
    expect(dave.remoteMsat).toBe(4_992_079_674n);
  });
});

it('counts an HTLC for neither balance', async () => {
  const [dave, erin] = [replay('cln'), replay('eclair')];
  dave.answers.listpeerchannels.channels.length = 1;
  dave.answers.listpeerchannels.channels[0].htlcs = [{ direction: 'out', amount_msat: 116 }];
  const { spec } = erin.answers.channels[0].data.commitments.active[0].localCommit;
  Object.assign(spec, { htlcs: [{ direction: 'IN', amountMsat: 116 }], toRemote: spec.toRemote - 116 });
  expect((await dave.api.balance({})).channels).toMatchObject({ localMsat: 4_977_828_000n, offeredHtlcsMsat: 116n });
  expect((await erin.api.balance({})).channels).toMatchObject({ remoteMsat: 4_977_828_000n, receivedHtlcsMsat: 116n });
});

describe('a payment', () => {
  it("has lnd's route, with what arrives at each hop", async () => {
    const { api, calls } = replay('lnd');
    const { status, feeMsat, destinationAlias, attempts } = await api.pay({
      invoice: invoices.ofEclair,
      maxFeeMsat: 20n,
    });
    expect([status, feeMsat, destinationAlias]).toEqual(['succeeded', 13n, 'erin']);
    expect(attempts[0]?.route.hops).toMatchObject([
      { shortChannelId: CAROL_DAVE, amountMsat: 1_234_580n, feeMsat: 13n, cltvExpiry: 482 },
      { shortChannelId: DAVE_ERIN, amountMsat: 1_234_567n, feeMsat: 0n, cltvExpiry: 448 },
    ]);
    expect(calls[0]?.[1]).toMatchObject({ fee_limit_msat: '20', timeout_seconds: 60 });
  });

  it("has eclair's fee, and ends with an event", async () => {
    const { api, events } = replay('eclair');
    const paid = { status: 'succeeded', amountMsat: 1_234_567n, feeMsat: 13n };
    expect(await api.pay({ invoice: invoices.ofLnd })).toMatchObject({ ...paid, keysend: false, attempts: [] });
    expect(events).toMatchObject([{ type: 'payment', ...paid }]);
  });

  it('has as its fee what Core Lightning sent beyond the amount', async () => {
    const paid = await replay('cln').api.payment({ paymentHash: '472369' });
    expect(paid).toMatchObject({ destinationAlias: 'alice', amountMsat: 49_543_207n, feeMsat: 7_003n });
  });

  it("fails with the node's own words if that refuses it", async () => {
    const { api, answers } = replay('cln');
    answers.pay = new ForeignRefusal('Core Lightning', 'no route');
    expect(await api.pay({ invoice: invoices.ofEclair })).toMatchObject({
      status: 'failed',
      failure: { message: 'Core Lightning refused: no route' },
    });
  });

  it('is shown again if the node refuses it because it was made before', async () => {
    const { api, answers } = replay('lnd');
    answers['GET /v1/payments'].payments = [answers['POST /v2/router/send']];
    answers['POST /v2/router/send'] = new ForeignRefusal('lnd', 'invoice is already paid');
    expect(await api.pay({ invoice: invoices.ofEclair })).toMatchObject({ status: 'succeeded', feeMsat: 13n });
  });
});

it.each([
  {
    version: '0.13',
    part: { feesPaid: 3, timestamp: { unix: 7 } },
    forward: { amountIn: 21, amountOut: 20, settledAt: { unix: 9 } },
  },
  {
    version: '0.14',
    part: { fees: 3, startedAt: { unix: 7 }, settledAt: { unix: 8 } },
    forward: { incoming: [{ amount: 21 }], outgoing: [{ amount: 20, settledAt: { unix: 9 } }] },
  },
])('reads the payments and forwards in the audit of eclair $version', async ({ part, forward }) => {
  const [sent] = recorded('eclair').audit.sent;
  const driver = new EclairDriver(async () => ({ sent: [{ ...sent, parts: [part, part] }], relayed: [forward] }));
  expect(await driver.payments()).toMatchObject([{ feeMsat: 6n, createdAt: 7 }]);
  expect(await driver.forwards()).toEqual([{ feeMsat: 1n, timeMs: 9_000 }]);
});

it('asks eclair for its channels again if one that was being removed has not answered', async () => {
  const answers = recorded('eclair');
  const refusals = [new ForeignRefusal('eclair', 'Ask timed out on [Actor] after [30000 ms]')];
  const driver = new EclairDriver(async (name) => {
    if (refusals.length > 0) throw refusals.pop();
    return answers[name];
  });
  expect(await driver.channels()).toHaveLength(answers.channels.length);
  refusals.push(new ForeignRefusal('eclair', 'wrong password'));
  await expect(driver.channels()).rejects.toThrow('wrong password');
});

describe('the watcher', () => {
  it('tells of blocks, peers and channels that have changed, and of nothing else', async () => {
    const { watcher, answers, events } = replay('cln');
    await watcher.look();
    await watcher.look();
    expect(events).toEqual([]);
    answers.getinfo.blockheight = 500;
    const [peer] = answers.listpeers.peers.splice(0, 1);
    answers.listpeerchannels.channels[0].to_us_msat = 7;
    answers.listpeerchannels.channels[1].status = ['ONCHAIN:All outputs resolved: waiting 99 more blocks'];
    await watcher.look();
    expect(events).toMatchObject([
      { type: 'peer', nodeId: peer.id, connected: false },
      { type: 'channel', shortChannelId: DAVE_ERIN, state: 'normal', localMsat: 7n },
      { type: 'channel', shortChannelId: CAROL_DAVE, state: 'closed' },
      { type: 'block', height: 500 },
    ]);
  });

  it('sets the policy of a channel that confirms once that is usable', async () => {
    const { api, watcher, answers, calls } = replay('cln');
    const set = () => calls.filter(([name]) => name === 'setchannel').map(([, asked]) => asked);
    const [channel] = answers.listpeerchannels.channels;
    channel.state = 'CHANNELD_AWAITING_LOCKIN';
    await api.setpolicy({ channel: 'erin', feeProportionalMillionths: 250 });
    await watcher.look();
    await watcher.look();
    expect(set()).toEqual([]);
    channel.state = 'CHANNELD_NORMAL';
    await watcher.look();
    await watcher.look();
    expect(set()).toMatchObject([{ id: channel.channel_id, feebase: '1msat', feeppm: 250 }]);
  });

  it('has eclair connect again to a peer with a first channel, since it asks no other for gossip', async () => {
    const { watcher, answers, calls } = replay('eclair');
    const { channels } = answers;
    answers.channels = [];
    await watcher.look();
    answers.channels = channels;
    await watcher.look();
    await watcher.look();
    expect(calls.filter(([name]) => name === 'disconnect')).toEqual([['disconnect', { nodeId: channels[0].nodeId }]]);
  });
});

it.each([
  ['close', false, 'shuttingDown'],
  ['forceclose', true, 'closing'],
])("tells eclair's consent to %s from its refusal, which are both texts", async (method, force, state) => {
  const { api, answers } = replay('eclair');
  const { channelId } = await channelOf('eclair', DAVE_ERIN);
  answers[method] = { [channelId]: `closed channel ${channelId}` };
  expect(await api.close({ channel: channelId, force })).toMatchObject({ channelId, state });
  answers[method] = { [channelId]: 'closing already in progress' };
  await expect(api.close({ channel: channelId, force })).rejects.toThrow('eclair refused: closing already in progress');
});

it('says so if a node answers in another form', async () => {
  const { api, answers } = replay('lnd');
  delete answers['GET /v1/channels'].channels[0].capacity;
  await expect(api.channels({})).rejects.toMatchObject({
    code: 'foreign_answer',
    message: expect.stringMatching(/lnd answered \/v1\/channels in a form .*capacity/s),
  });
});
