// @module-tag long
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { toString } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { perCommitmentSecret, secretStoreOf } from '../../../../machines/commitment/secrets.ts';
import { addRevocations, newSecrets, secretOf, type Revocations } from '../../../../machines/tower/revocations.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { encodeLndMessage } from '../../../../protocols/watchtower/lnd-messages.ts';
import {
  coverMessages,
  encodeOwnMessage,
  type ChannelCover,
  type OwnMessage,
} from '../../../../protocols/watchtower/own-messages.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { MAX_INVITATIONS } from '../../../../src/features/tower/invitations.ts';
import { REGTEST_CHAIN_HASH } from '../../../harness/channel/pair.ts';
import { BareTower } from '../../../harness/towers/bare-tower.ts';

const bytes = (seed: number): Uint8Array => sha256(Uint8Array.of(seed, seed >> 8, seed >> 16));
const NODE = secp256k1.publicKey(bytes(1));
const PEER_SEED = bytes(2);
const hello: OwnMessage = { type: 'hello', chainHash: REGTEST_CHAIN_HASH, alias: new Uint8Array() };

const storeAfter = (count: number, seed = PEER_SEED) =>
  secretStoreOf(count, (number) => perCommitmentSecret(seed, number));
const fundingOf = (channel: number) => ({ txid: bytes(1_000 + channel), outputIndex: 1 });

const watch = (channel: number): OwnMessage => ({
  type: 'watch',
  funding: fundingOf(channel),
  terms: {
    obscuringFactor: 42,
    revocationBasepointSecret: bytes(3),
    delayedPaymentBasepoint: NODE,
    toSelfDelay: 144,
    payoutScript: Uint8Array.of(0, 20, ...new Uint8Array(20)),
  },
});

const coverOf = (channel: number, known: number, count: number, seed?: Uint8Array): ChannelCover => ({
  funding: fundingOf(channel),
  revocations: count,
  ownRevocations: count,
  knownRevocations: known,
  secrets: newSecrets(storeAfter(count, seed), known),
});

const cover = (...args: Parameters<typeof coverOf>): OwnMessage => coverMessages([coverOf(...args)])[0]!;
const reasonIn = ([answer]: readonly OwnMessage[]): string =>
  answer?.type === 'refused' ? toString(answer.reason) : '';

describe('the revocations that a tower keeps', () => {
  it('give every revoked secret and no other, however the updates are cut, repeated or late', async () => {
    const steps = fc.array(fc.integer({ min: 1, max: 100_000 }), { minLength: 1, maxLength: 6 });
    await fc.assert(
      fc.property(steps, fc.nat(), (sizes, draw) => {
        let kept: Revocations = { count: 0, secrets: new Uint8Array() };
        const counts = [0];
        for (const size of sizes) {
          const knownCount = counts[draw % counts.length]!;
          const update = {
            count: kept.count + size,
            knownCount,
            secrets: newSecrets(storeAfter(kept.count + size), knownCount),
          };
          kept = addRevocations(kept, update);
          expect(addRevocations(kept, update)).toBe(kept);
          counts.push(kept.count);
        }
        for (const number of [0, draw % kept.count, kept.count - 1])
          expect(secretOf(kept, number)).toEqual(perCommitmentSecret(PEER_SEED, number));
        expect(secretOf(kept, kept.count)).toBeUndefined();
      }),
      { numRuns: 40 },
    );
  });
});

describe('what an own node leaves at a tower', () => {
  it('is under 2 kB a channel on disk after a million updates, and a backlog of any length is under 1 kB', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-tower-'));
    const path = join(folder, 'tower.db');
    const bare = await BareTower.start(openDatabase({ path }));
    try {
      const client = await bare.greeted(NODE);
      const channels = Array.from({ length: 200 }, (_, channel) => channel);
      await client.say(...channels.map(watch));
      for (let known = 0; known < 1_000_000; known += 100_000) {
        const one = coverOf(0, known, known + 100_000);
        const messages = coverMessages(channels.map((channel) => ({ ...one, funding: fundingOf(channel) })));
        expect(await client.say(...messages)).toEqual([{ type: 'covered', height: 500 }]);
      }
      const [standing] = await bare.connect(NODE).say(hello);
      expect(standing).toMatchObject({ channels: channels.map(() => ({ revocations: 1_000_000 })) });
      await bare.tower.stop();
      bare.database.close();
      expect(statSync(path).size / channels.length).toBeLessThan(2_000);
      // A day of 1,000 updates a second.
      expect(encodeOwnMessage(cover(0, 0, 86_400_000)).length).toBeLessThan(1_000);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('is gone from the file once it is forgotten', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'runnel-tower-'));
    const path = join(folder, 'tower.db');
    const bare = await BareTower.start(openDatabase({ path }));
    const client = await bare.greeted(NODE);
    await client.say(watch(0), cover(0, 0, 7));
    await client.say({ type: 'forget', funding: fundingOf(0) });
    await bare.tower.stop();
    bare.database.close();
    expect(readFileSync(path).includes(Buffer.from(bytes(3)))).toBe(false);
    rmSync(folder, { recursive: true });
  });

  it('is kept apart from that of another node, even for the same channel', async () => {
    const bare = await BareTower.start();
    const other = secp256k1.publicKey(bytes(9));
    await (await bare.greeted(NODE)).say(watch(0), cover(0, 0, 7));
    await (
      await bare.greeted(other)
    ).say(watch(0), cover(0, 0, 9, bytes(8)), { type: 'forget', funding: fundingOf(0) });
    expect(await bare.connect(NODE).say(hello)).toMatchObject([{ channels: [{ revocations: 7, isOpen: true }] }]);
    expect(await bare.connect(other).say(hello)).toMatchObject([{ channels: [] }]);
  });

  it('goes with its invitation, and the node is hung up on', async () => {
    const bare = await BareTower.start();
    const client = await bare.greeted(NODE);
    await client.say(watch(0), cover(0, 0, 7));
    bare.tower.withdraw('OWN');
    expect(client.isClosed).toBe(true);
    expect(bare.database.all('SELECT * FROM watched_channels')).toEqual([]);
    expect(() => bare.tower.withdraw('own')).toThrow('no tower URI is called "own"');
  });
});

describe('a tower refuses, says why and hangs up', () => {
  const lndInit = encodeLndMessage({ type: 'init', features: Uint8Array.of(5), chainHash: REGTEST_CHAIN_HASH });
  it.each<[string, (OwnMessage | Uint8Array)[], string]>([
    ["lnd's protocol at an own invitation", [lndInit], 'add it with --own'],
    ['a node of another chain', [{ ...hello, chainHash: bytes(0) }], 'another chain'],
    ['a cover before hello', [cover(0, 0, 1)], 'add it with --own'],
    ['a cover of a channel that it does not watch', [hello, cover(0, 0, 1)], 'does not watch it'],
    ['a cover that leaves a gap', [hello, watch(0), cover(0, 5, 9)], 'expected the secrets after revocation 0'],
    ['secrets of another peer', [hello, watch(0), cover(0, 0, 3), cover(0, 3, 4, bytes(8))], 'do not derive'],
    ['too few secrets', [hello, watch(0), ...coverMessages([{ ...coverOf(0, 0, 3), secrets: [] }])], 'too few'],
    ['a message of the tower', [hello, { type: 'covered', height: 1 }], 'expected no covered'],
  ])('%s', async (_name, messages, reason) => {
    const bare = await BareTower.start();
    const client = bare.connect(NODE);
    expect(reasonIn((await client.say(...messages)).slice(-1))).toContain(reason);
    expect(client.isClosed).toBe(true);
    expect(bare.fatal).toEqual([]);
  });

  it('on a garbled message unless it is valid, and never throws', async () => {
    const bare = await BareTower.start();
    const drill: OwnMessage = { type: 'drill', funding: fundingOf(0), commitment: bytes(4) };
    const samples = [hello, watch(0), cover(0, 0, 1_000), drill].map(encodeOwnMessage);
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.asyncProperty(fc.constantFrom(...samples), changes, fc.nat(3), async (sample, garbled, cut) => {
        const message = sample.slice(0, sample.length - (cut === 3 ? 1 : 0));
        for (const [at, value] of garbled) message[at % message.length] = value;
        const client = await bare.greeted(NODE);
        const answers = await client.say({ type: 'forget', funding: fundingOf(0) }, watch(0), message);
        expect(client.isClosed).toBe(answers.at(-1)?.type === 'refused');
      }),
      { numRuns: 500 },
    );
    expect(bare.fatal).toEqual([]);
  });
});

describe('a tower', () => {
  it('hangs up on a connection that is silent, and on the older of two', async () => {
    const bare = await BareTower.start();
    const older = await bare.greeted(NODE);
    const newer = await bare.greeted(NODE);
    expect([older.isClosed, newer.isClosed]).toEqual([true, false]);
    await bare.clock.run({ untilMs: bare.clock.now() + 60_000 });
    await newer.say(...coverMessages([]));
    await bare.clock.run({ untilMs: bare.clock.now() + 89_000 });
    expect(newer.isClosed).toBe(false);
    await bare.clock.run({ untilMs: bare.clock.now() + 2_000 });
    expect(newer.isClosed).toBe(true);
  });

  it('names the limit of its invitations', async () => {
    const { invitations } = (await BareTower.start()).tower;
    for (let count = 1; count < MAX_INVITATIONS; count++) invitations.add(`node ${count}`, true);
    expect(() => invitations.add('one more', true)).toThrow(`at most ${MAX_INVITATIONS} tower URIs`);
  });
});
