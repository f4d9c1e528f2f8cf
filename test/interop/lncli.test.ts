/**
 * Runs lncli's everyday commands against Runnel (alice) and against lnd (bob), which have channels with each other.
 * Runnel must fill the fields that lnd fills, apart from the listed ones, and both must agree on what they share.
 */
import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ownCommandPath } from '../../src/devnet/cluster/foreign/own-command.ts';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { processMesh } from '../../src/devnet/testing/processes/mesh.ts';
import type { TestMesh } from '../../src/devnet/testing/testing.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

const lncli = process.env.RUNNEL_LNCLI;
const PATIENCE = { timeout: 60_000, interval: 500 };

/** The fields that may have a value with lnd, but not with Runnel. */
const UNFILLED = [
  // These describe lnd's own build and inner workings.
  /^lnd\.(app_patch|go_version)$/,
  /(custom_channel_data|num_forwarding_packages|first_hop_custom_records\.\d+)$/,
  // Runnel does not count or store these.
  /^peers\*\.(bytes_sent|bytes_recv|ping_time|flap_count|last_flap_ns)$/,
  /^payments\*\.htlcs\*\.route\.hops\*\.(mpp_record|custom_records)\./,
  // These differ by circumstance: lnd was dialled, has taproot change, and gives an error as an unknown alias.
  /^(peers\*\.inbound|utxos\*\.address_type|channels\*\.peer_alias)$/,
];

interface Side {
  readonly id: string;
  readonly command: readonly string[];
}
type Args = (own: Side, other: Side) => readonly (string | number)[];

async function print({ command: [program = '', ...flags] }: Side, ...args: (string | number)[]): Promise<string> {
  return (await promisify(execFile)(program, [...flags, ...args.map(String)], { timeout: 60_000 })).stdout;
}

/** Returns the last JSON object that a command prints. */
async function run(side: Side, ...args: (string | number)[]) {
  const text = await print(side, ...args);
  return JSON.parse(text.slice(text.lastIndexOf('\n{') + 1));
}

/** Returns the paths of the fields that have more than their default value. Feature bits count as one field. */
function filled(value: unknown, path = ''): string[] {
  if (typeof value !== 'object' || value === null)
    return [null, false, 0, '', '0'].includes(value as never) ? [] : [path];
  const isList = Array.isArray(value);
  return Object.entries(value).flatMap(([key, each]) =>
    filled(each, isList || path.endsWith('features') ? `${path}*` : `${path}${path && '.'}${key}`),
  );
}

describe.skipIf(lncli === undefined)('lncli', () => {
  let mesh: TestMesh;
  let folder: string;
  let alice: Side;
  let bob: Side;
  const points = new Map<Side, string>();

  /** Runs a command on both nodes, and checks that Runnel fills every field that lnd fills. */
  async function both(args: Args) {
    const answers = [await run(alice, ...args(alice, bob)), await run(bob, ...args(bob, alice))];
    const [ours, theirs] = answers.map((answer) => new Set(filled(answer))) as [Set<string>, Set<string>];
    const found = [...theirs].filter((path) => !ours.has(path) && !UNFILLED.some((known) => known.test(path)));
    expect.soft(found, String(args(alice, bob)[0])).toEqual([]);
    return answers;
  }
  const until = (args: (string | number)[], isDone: (answer: Awaited<ReturnType<typeof run>>) => boolean) =>
    expect.poll(async () => isDone(await run(alice, ...args)) && isDone(await run(bob, ...args)), PATIENCE).toBe(true);
  const ofEach = <T>(values: readonly T[], side: Side): T => values[side === alice ? 0 : 1]!;

  beforeAll(async () => {
    compilePrograms();
    const topology = topologyOf({
      nodes: ['alice', { name: 'bob', implementation: 'lnd' }, 'carol', 'dave'],
      channels: [],
    });
    const host = await ProcessHost.start(topology, { seed: 'lncli', chain: 'bitcoind', lndApi: true });
    mesh = await processMesh(host);
    folder = join(host.state.dataDir('alice'), 'lnd');
    const flags = ['--lnddir', folder, '--network', 'regtest', '--rpcserver', mesh.node('alice').lnd.socket];
    alice = { id: mesh.node('alice').nodeId, command: [lncli!, ...flags] };
    bob = { id: mesh.node('bob').nodeId, command: [ownCommandPath(host.state.dataDir('bob'))] };
    for (const name of ['alice', 'bob']) await mesh.faucet(name, 5_000_000n);
  });
  afterAll(() => mesh?.stop());

  it('describes the node', async () => {
    const [ours, theirs] = await both(() => ['getinfo']);
    expect(ours).toMatchObject({ identity_pubkey: alice.id, block_hash: theirs.block_hash, chains: theirs.chains });
    expect(await both(() => ['state'])).toEqual([{ state: 'SERVER_ACTIVE' }, { state: 'SERVER_ACTIVE' }]);
    await both(() => ['version']);
  });

  it('uses the wallet', async () => {
    const addresses = await both(() => ['newaddress', 'p2wkh']);
    const [{ txid }] = await both((_, other) => [
      'sendcoins',
      '--label=rent',
      ofEach(addresses, other).address,
      50_000,
    ]);
    await mesh.mine(1);
    const [ours, theirs] = (await both(() => ['listchaintxns'])).map(({ transactions }) =>
      transactions.find(({ tx_hash }: { tx_hash: string }) => tx_hash === txid),
    );
    const { block_hash, block_height, time_stamp, raw_tx_hex, dest_addresses } = theirs;
    expect(ours).toMatchObject({ block_hash, block_height, time_stamp, raw_tx_hex, dest_addresses });
    await both(() => ['listunspent']);
    const [balance] = await both(() => ['walletbalance']);
    expect(BigInt(balance.confirmed_balance)).toBe((await mesh.node('alice').balance()).onchain.confirmedSat);
  });

  it('connects and disconnects', async () => {
    const uris = [(await run(alice, 'getinfo')).uris[0], (await mesh.node('bob').getinfo()).addresses[0]];
    uris[1] = `${bob.id}@${uris[1]}`;
    const isLinked = ({ peers }: { peers: unknown[] }): boolean => peers.length === 1;
    for (const [own, other] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      expect((await run(own, 'connect', ofEach(uris, other))).status).toBe(
        `connection to ${ofEach(uris, other)} initiated`,
      );
      await until(['listpeers'], isLinked);
      await expect(run(own, 'connect', ofEach(uris, other))).rejects.toThrow(`already connected to peer: ${other.id}@`);
      expect(await run(own, 'disconnect', other.id)).toEqual({ status: 'disconnect initiated' });
      await until(['listpeers'], (answer) => !isLinked(answer));
    }
    await run(alice, 'connect', uris[1]);
    await until(['listpeers'], isLinked);
    await both(() => ['listpeers']);
  });

  it('opens channels, and both ends show the same figures', async () => {
    const opened = await both((_, other) => ['openchannel', other.id, 1_000_000, 300_000]);
    await until(['pendingchannels'], (answer) => answer.pending_open_channels.length === 2);
    await both(() => ['pendingchannels']);
    await mesh.mine(6);
    await until(['listchannels', '--active_only'], ({ channels }) => channels.length === 2);
    await until(['listchannels'], ({ channels }) => channels[0].uptime !== '0');
    const lists = await both((_, other) => ['listchannels', '--peer', other.id]);
    for (const side of [alice, bob]) {
      const [ours, theirs] = lists.map(({ channels }) =>
        channels.find(({ channel_point }: { channel_point: string }) =>
          channel_point.startsWith(ofEach(opened, side).funding_txid),
        ),
      );
      const shared = ['channel_point', 'chan_id', 'scid', 'capacity', 'commit_fee', 'commit_weight', 'fee_per_kw'];
      expect(ours).toMatchObject({
        ...Object.fromEntries(shared.map((field) => [field, theirs[field]])),
        push_amount_sat: '300000',
        local_balance: theirs.remote_balance,
        remote_balance: theirs.local_balance,
        local_constraints: theirs.remote_constraints,
        remote_constraints: theirs.local_constraints,
      });
      points.set(side, theirs.channel_point);
    }
    await both(() => ['channelbalance']);
  });

  it('reads the graph and sets fees', async () => {
    // lnd would learn of channels that are older than its connection only after an hour.
    await mesh.addChannel(['alice', 'carol']);
    await mesh.addChannel(['bob', 'dave']);
    await until(
      ['describegraph'],
      ({ edges }) =>
        edges.filter((edge: Record<string, unknown>) => edge.node1_policy && edge.node2_policy).length === 4,
    );
    await both((own) => [
      'updatechanpolicy',
      '--base_fee_msat=2000',
      '--fee_rate_ppm=300',
      '--time_lock_delta=50',
      `--chan_point=${points.get(own)}`,
    ]);
    await both(() => ['feereport']);
    await both(() => ['describegraph']);
    await both(() => ['getnetworkinfo']);
    await both(() => ['getnodeinfo', '--include_channels', bob.id]);
    await until(['getchaninfo', '--chan_point', points.get(alice)!], (edge) => JSON.stringify(edge).includes('"2000"'));
    const [ours, theirs] = await both(() => ['getchaninfo', '--chan_point', points.get(alice)!]);
    expect(ours).toEqual(theirs);
    await both((own) => ['queryroutes', mesh.node(own === alice ? 'dave' : 'carol').nodeId, 10_000]);
  });

  it('pays invoices and keysends, and forwards', async () => {
    const invoices = await both(() => ['addinvoice', '--memo', 'tea', 5_000]);
    const [ours, theirs] = await both(() => ['decodepayreq', invoices[0].payment_request]);
    expect(ours).toEqual(theirs);
    await both((_, other) => ['payinvoice', '--force', '--json', ofEach(invoices, other).payment_request]);
    for (const [own, other] of [
      [alice, bob],
      [bob, alice],
    ] as const) {
      expect(await print(own, 'sendpayment', '--keysend', '--dest', other.id, '--amt', 700)).toContain(
        'Payment status: SUCCEEDED',
      );
      expect(await print(own, 'trackpayment', ofEach(invoices, other).r_hash)).toContain(
        'Amount + fee:   5000 + 0 sat',
      );
    }
    await both((own) => ['lookupinvoice', ofEach(invoices, own).r_hash]);
    await both(() => ['listinvoices']);
    await both(() => ['listpayments']);
    const across = async () => {
      const { invoice } = await mesh.node('dave').invoice({ amountMsat: 20_000_000n });
      return (await mesh.node('carol').pay({ invoice })).status;
    };
    await expect.poll(across, PATIENCE).toBe('succeeded');
    await until(['fwdinghistory'], (answer) => answer.forwarding_events.length === 1);
    await both(() => ['fwdinghistory']);
    const totals = async (own: Side, other: Side, ...ways: string[]): Promise<string[]> => {
      const { channels } = await run(own, 'listchannels', '--peer', other.id);
      return channels
        .flatMap((each: Record<string, string>) => ways.map((way) => each.scid + ' ' + each[`total_satoshis_${way}`]))
        .toSorted();
    };
    const bothTotals = () =>
      Promise.all([totals(alice, bob, 'sent', 'received'), totals(bob, alice, 'received', 'sent')]);
    await expect.poll(bothTotals, PATIENCE).toSatisfy(([own, other]) => String(own) === String(other));
  });

  it.each(['settleinvoice', 'cancelinvoice'])('holds a payment until %s', async (command) => {
    const preimages = [randomBytes(32), randomBytes(32)];
    const hashes = preimages.map((preimage) => createHash('sha256').update(preimage).digest('hex'));
    const held = await both((own) => ['addholdinvoice', ofEach(hashes, own), 3_000]);
    const paying = Promise.allSettled(
      [alice, bob].map((own) => print(own, 'payinvoice', '--force', held[own === alice ? 1 : 0].payment_request)),
    );
    await until(['listinvoices', '--pending_only'], ({ invoices }) => invoices.at(-1)?.state === 'ACCEPTED');
    const isSettled = command === 'settleinvoice';
    await both((own) => [command, isSettled ? ofEach(preimages, own).toString('hex') : ofEach(hashes, own)]);
    const failed = { reason: { stderr: expect.stringContaining('FAILED') } };
    const outcome = isSettled ? { value: expect.stringContaining('SUCCEEDED') } : failed;
    expect(await paying).toMatchObject([outcome, outcome]);
  });

  it('signs messages and bakes macaroons', async () => {
    const signed = await both(() => ['signmessage', 'hello']);
    expect(await both((_, other) => ['verifymessage', 'hello', ofEach(signed, other).signature])).toEqual([
      { valid: true, pubkey: bob.id },
      { valid: true, pubkey: alice.id },
    ]);
    // This lnd runs without macaroons, so there is nothing to compare with.
    const path = join(folder, 'baked.macaroon');
    await print(alice, 'bakemacaroon', '--save_to', path, 'info:read', 'offchain:read');
    expect((await run(alice, 'printmacaroon', '--macaroon_file', path)).permissions).toEqual([
      'info:read',
      'offchain:read',
    ]);
    expect((await run(alice, '--macaroonpath', path, 'getinfo')).identity_pubkey).toBe(alice.id);
    await expect(run(alice, '--macaroonpath', path, 'addinvoice')).rejects.toThrow('permission denied');
  });

  it('closes channels cooperatively and by force', async () => {
    await until(['listchannels'], ({ channels }) =>
      channels.every(({ pending_htlcs }: { pending_htlcs: [] }) => pending_htlcs.length === 0),
    );
    await both((own) => ['closechannel', '--chan_point', points.get(own)!]);
    await until(['pendingchannels'], (answer) => answer.waiting_close_channels.length === 2);
    await both(() => ['pendingchannels']);
    await mesh.mine(6);
    await until(['closedchannels'], ({ channels }) => channels.length === 2);
    await both(() => ['closedchannels']);
    const last = [(await run(alice, 'listchannels')).channels[0], (await run(bob, 'listchannels')).channels[0]];
    await both((own) => ['closechannel', '--force', '--chan_point', ofEach(last, own).channel_point]);
    await both(() => ['pendingchannels']);
    await mesh.mine(6);
    await until(['pendingchannels'], (answer) => answer.pending_force_closing_channels.length === 1);
    const [ours, theirs] = (await both(() => ['pendingchannels'])).map(
      (answer) => answer.pending_force_closing_channels[0],
    );
    expect(ours.maturity_height).toBe(theirs.maturity_height);
  });
});
