// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { TowerStore } from '../../../../src/lightning/towers/tower-store.ts';
import { Towers } from '../../../../src/lightning/towers/towers.ts';
import {
  addressOf,
  channelWith,
  lndTower,
  ownTower,
  revokingChannel,
  towerClient,
} from '../../../harness/towers/fakes.ts';

/** Tower 100 speaks lnd's protocol. */
function node() {
  const [own, lnd] = [ownTower(), lndTower()];
  const client = towerClient((bytes, connection) =>
    (connection.address.host !== 'tower100' ? own : lnd).serve(bytes, connection),
  );
  const towers = new Towers(client.options);
  const add = (byte, more) => client.outcome(towers.add({ address: addressOf(byte), isOwn: byte < 100, ...more }));
  const stored = () => new TowerStore(client.options.database).all();
  return { ...client, client, own, lnd, towers, add, stored };
}
const refusal = () => [{ type: 'refused', reason: new Uint8Array() }];
const moved = { address: addressOf(1, 9912) };

it('finds a tower by its name, address or key, in any case', async () => {
  const { towers, add } = node();
  await add(1);
  const { id } = await add(2, { name: 'Attic' });
  const key = hexOf(addressOf(2).publicKey);
  for (const text of ['aTTIC', key, `${key}@tower2:9911`]) expect(towers.find(text).id).toBe(id);
  expect(() => towers.find('cellar')).toThrow('no tower "cellar"');
});

it('refuses a second tower of one key or name, and a seventeenth', async () => {
  const { add, stored } = node();
  await add(1, { name: 'attic' });
  await add(2);
  await expect(add(1)).rejects.toThrow('has that tower already');
  await expect(add(1, { ...moved, isOwn: false })).rejects.toThrow('has that tower already');
  await expect(add(3, { name: 'ATTIC' })).rejects.toThrow('choose another name');
  for (let byte = 3; byte <= 16; byte++) await add(byte);
  await expect(add(17)).rejects.toMatchObject({ code: 'too_many_towers' });
  expect(stored()).toHaveLength(16);
});

it('keeps nothing of a tower that is unreachable or refuses, and asks the latter to forget the keys', async () => {
  const { towers, client, own, add, stored, alarms, clock } = node();
  own.replies.hello = () => [];
  await expect(add(1)).rejects.toMatchObject({ code: 'tower_unreachable' });
  expect(client.connections).toHaveLength(1);
  own.replies = { cover: refusal };
  await expect(add(1)).rejects.toMatchObject({ code: 'tower_refused' });
  expect(client.connections).toHaveLength(3);
  expect([towers.list(), stored(), alarms.size, clock.pending]).toEqual([[], [], 0, 0]);
});

it('moves a tower to a new address only if it answers there', async () => {
  const { client, add, stored, open, pass } = node();
  const { id } = await add(1);
  expect(await add(1, moved)).toMatchObject({ id, state: 'covering', ...moved });
  client.isDown = ({ port }) => port === 9911;
  await expect(add(1)).rejects.toMatchObject({ code: 'tower_unreachable' });
  await pass();
  expect(stored()).toMatchObject([{ id, ...moved }]);
  expect(open()).toMatchObject([moved]);
});

it('lets only one of two simultaneous moves happen', async () => {
  const { towers, add } = node();
  await add(1);
  const moves = [9912, 9913].map((port) => towers.add({ address: addressOf(1, port), isOwn: true }));
  expect(await Promise.allSettled(moves)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'tower_exists' } },
  ]);
});

it('removes a tower once', async () => {
  const { towers, add, stored } = node();
  const { id } = await add(1);
  expect([await towers.remove(id), towers.list(), stored()]).toEqual([true, [], []]);
  await expect(towers.remove(id)).rejects.toMatchObject({ code: 'tower_unknown' });
});

it("waits at a start for the owner's towers alone, and remembers their last check", async () => {
  const { towers, add, options, lnd, open } = node();
  const { id, lastCheck } = await add(1);
  expect(lastCheck).toBeUndefined();
  await add(100);
  const check = await towers.check(id);
  await towers.stop();
  expect(open()).toEqual([]);
  lnd.replies.init = () => [];
  const restarted = new Towers(options);
  await restarted.start();
  expect(restarted.list()).toMatchObject([
    { isOwn: true, state: 'covering', lastCheck: check },
    { isOwn: false, state: 'connecting' },
  ]);
});

it('tells its towers of a change, and counts no channel with data loss as covered', async () => {
  const { towers, add, live, own, pass } = node();
  const { covers } = await add(1);
  const changes = [{}, { failure: { code: 'other' } }, { isRecovered: true }, { failure: { code: 'fallen_behind' } }];
  expect(changes.map((change) => covers(channelWith(change)))).toEqual([true, true, false, false]);
  towers.changed((live[0] = channelWith({ localCommitmentNumber: 4 })));
  await pass(50);
  expect(own.heard.findLast(({ type }) => type === 'cover').channels).toMatchObject([{ ownRevocations: 4 }]);
});

it("keeps revoked states only while another person's tower needs them", async () => {
  const { towers, add, lnd, live, outcome, pass } = node();
  const { revoked } = towers;
  function revoke() {
    const channel = revokingChannel();
    revoked.revoking(channel);
    channel.data = { ...channel.data, remoteRevocations: 4 };
    revoked.persist();
    revoked.reset();
    return revoked.store.channels().size;
  }
  await add(1);
  expect(revoke()).toBe(0);
  const { id } = await add(100);
  expect(revoke()).toBe(1);
  const channel = live.pop();
  towers.changed({ ...channel, isEnded: true });
  await pass(1_000);
  expect([revoked.store.channels().size, lnd.count('state_update')]).toEqual([0, 0]);
  live.push(channel);
  expect(revoke()).toBe(1);
  await outcome(towers.remove(id));
  await pass(100);
  expect(revoke()).toBe(0);
});

it.each([
  [
    'tower_away',
    ({ client }) => {
      client.isDown = () => true;
      client.connections[0].handlers.onEnd('gone');
    },
    270_000,
  ],
  ['tower_behind', ({ own }) => (own.height = 1), 300_000],
])('raises %s only after five minutes, and clears it', async (code, fail, quietMs) => {
  const parts = node();
  const { add, pass, alarms, client, own } = parts;
  await add(1);
  await pass();
  fail(parts);
  await pass(quietMs);
  expect(alarms.size).toBe(0);
  await pass(code === 'tower_away' ? 60_000 : 30_000);
  expect([...alarms.keys()]).toEqual([code]);
  client.isDown = () => false;
  own.height = 500;
  await pass(30_000);
  expect([alarms.size, parts.towers.list()[0].awaySinceMs]).toEqual([0, undefined]);
});

it('raises an alarm at once for a failed check and for a refusal', async () => {
  const { towers, add, own, alarms, pass } = node();
  own.replies.drill = () => [{ type: 'drilled', height: 500, penalty: new Uint8Array(), problem: new Uint8Array() }];
  await add(1);
  await pass();
  expect([...alarms.keys()]).toEqual(['tower_check_failed']);
  own.replies.cover = refusal;
  await pass(30_000);
  expect([...alarms.keys()]).toEqual(['tower_check_failed', 'tower_refused']);
  expect(towers.list()[0].awaySinceMs).toBe(1_030_000);
});
