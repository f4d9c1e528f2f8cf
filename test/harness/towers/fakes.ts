// @ts-nocheck: the fixtures have only the fields that the code under test reads.

import { Transaction } from 'bitcoinjs-lib';
import { pino } from 'pino';
import { onTestFinished } from 'vitest';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeLndMessage, encodeLndMessage, TOWER_FEATURES } from '../../../protocols/watchtower/lnd-messages.ts';
import { decodeOwnMessage, encodeOwnMessage, standingMessages } from '../../../protocols/watchtower/own-messages.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { channelLookups } from '../channel-lookups.ts';
/** The surroundings of a watchtower client, without a node: real channel data, and connections that a test answers. */
import { addHtlc, ChannelPair, reachNormal, REGTEST_CHAIN_HASH } from '../channel/pair.ts';

/** Returns the channel of a party as the node shows it to its towers. */
export const liveChannelOf = (party) => ({
  index: 0,
  isEnded: false,
  data: party.data,
  htlcs: party.actor.getSnapshot().context.htlcs,
  keys: party.keys,
});

const pair = new ChannelPair();
reachNormal(pair, { pushMsat: 300_000_000n });
for (const seed of [1, 2, 3]) {
  addHtlc(pair.alice, 10_000_000n, seed);
  pair.settle();
}
/** Bob's end of a channel in which each side has revoked three commitments. */
export const channelWith = (data = {}, more = {}) => ({
  ...liveChannelOf(pair.bob),
  data: { ...pair.bob.data, ...data },
  ...more,
});

const signed = pair.bob.clone();
addHtlc(signed, 10_000_000n);
signed.send({ type: 'turnEnded' });
/** The same channel, while Bob awaits the revocation of commitment 3. */
export const revokingChannel = () => liveChannelOf(signed);

export const PAYOUT_SCRIPT = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));
export const addressOf = (byte, port = 9911) => ({
  type: 'dns',
  host: `tower${byte}`,
  port,
  publicKey: secp256k1.publicKey(new Uint8Array(32).fill(byte)),
});

/** `serve` gets each message with its connection, and returns the replies. */
export function towerClient(serve, live = [channelWith()]) {
  const clock = new VirtualClock(1_000_000);
  const random = new Seeded('watchtower client');
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  const client = {
    clock,
    live,
    ended: [],
    connections: [],
    alarms: new Map(),
    submitted: [],
    isDown: () => false,
    serve,
  };
  async function dial(address, key, signal, take) {
    await client.dialling;
    if (client.isDown(address)) throw new Error('it is down');
    const connection = {
      address,
      signal,
      key: hexOf(key.publicKey),
      isClosed: false,
      close: async () => void (connection.isClosed = true),
      reply: (bytes) => queueMicrotask(() => connection.isClosed || connection.handlers.onMessage(bytes)),
      send(messages) {
        if (!connection.isClosed)
          for (const bytes of messages) client.serve(bytes, connection).forEach(connection.reply);
      },
    };
    client.connections.push(connection);
    connection.handlers = take(connection);
  }
  client.options = {
    database,
    clock,
    transport: { dial },
    signer: signerOf('bob'),
    alias: 'bob',
    chainHash: REGTEST_CHAIN_HASH,
    randomBytes: (size) => random.bytes(size),
    loadScriptVerifier: async () => () => undefined,
    logger: pino({ level: 'silent' }),
    alarms: {
      raise: (code, _key, { message }) => client.alarms.set(code, message),
      clear: (code) => client.alarms.delete(code),
    },
    channels: {
      all: () => live,
      ...channelLookups(() => live),
      get: (index) => live.find((channel) => channel.index === index),
      known: () => [...live, ...client.ended].map(({ data }) => data),
    },
    dispatcher: { submit: (event) => client.submitted.push(event) },
    wallet: { owns: (script) => hexOf(script) === hexOf(PAYOUT_SCRIPT) },
    penaltyScript: () => PAYOUT_SCRIPT,
    minGainSat: 0n,
    blockHeight: () => 500,
  };
  client.pass = (ms = 0) => clock.run({ untilMs: clock.now() + ms });
  /** Lets time pass until the promise has settled. */
  client.outcome = async (promise) => {
    let isSettled = false;
    promise.then(
      () => (isSettled = true),
      () => (isSettled = true),
    );
    await clock.run({ until: () => isSettled, maxTimers: 1_000 });
    return promise;
  };
  client.open = () => client.connections.filter(({ isClosed }) => !isClosed);
  return client;
}

/** Answers like a tower of the owner. `replies` replaces the answer to a type of message. */
export function ownTower() {
  const tower = { heard: [], standings: [], height: 500, replies: {} };
  const usual = {
    hello: () => standingMessages(tower.standings),
    cover: () => [{ type: 'covered', height: tower.height }],
    drill: ({ commitment }) => [drilledOf(Transaction.fromBuffer(commitment))],
  };
  tower.serve = (bytes) => {
    const message = decodeOwnMessage(bytes);
    tower.heard.push(message);
    return ((tower.replies[message.type] ?? usual[message.type])?.(message) ?? []).map(encodeOwnMessage);
  };
  tower.count = (type) => tower.heard.filter((message) => message.type === type).length;
  return tower;
}

/** Returns an answer to a drill, with an unsigned penalty of 328 weight units. */
export function drilledOf(commitment, { feeSat = 1_000n, change = () => {}, height = 500 } = {}) {
  const penalty = new Transaction();
  penalty.addInput(commitment.getHash(), 0);
  penalty.addOutput(PAYOUT_SCRIPT, 1_000_000n - feeSat);
  change(penalty);
  return { type: 'drilled', height, penalty: penalty.toBuffer(), problem: new Uint8Array() };
}

/** Answers like lnd's tower. `sessions` has the number of updates by the client's key. */
export function lndTower() {
  const tower = { heard: [], sessions: new Map(), replies: {} };
  const usual = {
    init: () => [{ type: 'init', features: TOWER_FEATURES, chainHash: REGTEST_CHAIN_HASH }],
    create_session: (_, key) => [created(tower.sessions.has(key) ? 60 : 0, tower.sessions.get(key))],
    state_update({ sequenceNumber }, key) {
      tower.sessions.set(key, sequenceNumber);
      return [{ type: 'state_update_reply', code: 0, lastApplied: sequenceNumber }];
    },
    delete_session: (_, key) => [{ type: 'delete_session_reply', code: tower.sessions.delete(key) ? 0 : 80 }],
  };
  tower.serve = (bytes, { key }) => {
    const message = decodeLndMessage(bytes);
    // A client that sends without end would otherwise keep the clock from moving, and the test from failing.
    if (tower.heard.push(message) > 400) return [];
    const replies = (tower.replies[message.type] ?? usual[message.type])(message, key, usual[message.type]);
    return replies.map((reply) => (reply instanceof Uint8Array ? reply : encodeLndMessage(reply)));
  };
  tower.count = (type) => tower.heard.filter((message) => message.type === type).length;
  return tower;
}

export const created = (code, lastApplied = 0) => ({
  type: 'create_session_reply',
  code,
  lastApplied,
  data: new Uint8Array(),
});
