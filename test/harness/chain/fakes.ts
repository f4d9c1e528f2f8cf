/** Small stand-ins for tests of one part that watches the chain. Nothing here is signed or valid on a chain. */
import { Transaction } from 'bitcoinjs-lib';
import { fundingScript, p2wsh } from '../../../machines/commitment/scripts.ts';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import { Alarms } from '../../../src/common/alarms/alarms.ts';
import type { Logger } from '../../../src/common/logging.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import { channelLookups } from '../channel-lookups.ts';

/** Stands for a value of which a test needs only these members. */
export const fake = <T>(members: object): T => members as T;

export const bytes = (fill: number, length = 32): Uint8Array => new Uint8Array(length).fill(fill);
export const p2wpkhOf = (fill: number): Uint8Array => Uint8Array.of(0, 20, ...bytes(fill, 20));
export const p2wshOf = (fill: number): Uint8Array => Uint8Array.of(0, 32, ...bytes(fill));
export const outpoint = (fill: number, outputIndex = 0) => ({ txid: bytes(fill), outputIndex });
export const outputOf = (transaction: Transaction, outputIndex = 0) => ({ txid: transaction.getHash(), outputIndex });

/** Resolves when all that waits for promises alone has gone on. */
export const drained = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export const OWN_KEY = bytes(2, 33);
export const PEER_KEY = bytes(3, 33);
export const FUNDING = outpoint(1);
export const FUNDING_SCRIPT = p2wsh(fundingScript(OWN_KEY, PEER_KEY));
export const FUNDING_WITNESS = [fundingScript(OWN_KEY, PEER_KEY)];
export const CONFIRMATION = {
  blockHeight: 100,
  transactionIndex: 1,
  depth: 6,
  amountSat: 1_000_000n,
  script: FUNDING_SCRIPT,
};
export const LOCAL = {
  fundingPubkey: OWN_KEY,
  paymentBasepoint: bytes(4, 33),
  upfrontShutdownScript: new Uint8Array(),
  dustLimitSatoshis: 354n,
  htlcMinimumMsat: 1n,
  maxAcceptedHtlcs: 30,
  maxHtlcValueInFlightMsat: 1_000_000_000n,
};

/** The data of a channel with zero-fee commitments, and of one whose funding transaction has never been confirmed. */
export const ZERO_FEE = { channelType: encodeFeatures({ zero_fee_commitments: 'required' }) };
export const UNCONFIRMED = { confirmation: undefined, shortChannelId: undefined };

interface Input {
  readonly txid: Uint8Array;
  readonly outputIndex: number;
  readonly sequence?: number;
  readonly witness?: Uint8Array[];
}

export function transactionOf(inputs: readonly Input[], scripts = [p2wpkhOf(9)], amountSat = 1_000_000n): Transaction {
  const transaction = new Transaction();
  transaction.version = 2;
  for (const { txid, outputIndex, sequence, witness = [] } of inputs)
    transaction.setWitness(transaction.addInput(txid, outputIndex, sequence), witness);
  for (const script of scripts) transaction.addOutput(script, amountSat);
  return transaction;
}

/** Returns a signed attempt of a splice or a dual funding, whose first output is the funding output. */
export const attemptOf = (transaction: Transaction, members: object = {}) => ({
  funding: outputOf(transaction),
  transaction: transaction.toBuffer(),
  remoteFundingPubkey: PEER_KEY,
  remoteSignatures: {},
  isInitiator: true,
  contribution: { amountSat: 0n, inputs: [], outputs: [] },
  feeSat: 1_000n,
  feeratePerKw: 1_000,
  ...members,
});

/** Returns a table of HTLCs, whose ids are their places. */
export function htlcsOf(...htlcs: (readonly ['offered' | 'received', bigint])[]) {
  const rows = htlcs.map(([direction, amountMsat], id) => ({
    state: direction,
    details: { id: BigInt(id), direction, amountMsat, cltvExpiry: 500 },
  }));
  return { size: rows.length, rows: () => rows, get: (_direction: string, id: bigint) => rows[Number(id)] };
}

/** Returns a usable channel with anchors, which the peer opened and block 100 confirmed, unless told otherwise. */
export function fakeChannel(data: object = {}, members: object = {}): LiveChannel {
  const { lifecycle = 'normal' } = members as { lifecycle?: string };
  const all = {
    channelId: bytes(0xab),
    remoteNodeId: PEER_KEY,
    isOpener: false,
    local: LOCAL,
    remote: { fundingPubkey: PEER_KEY, paymentBasepoint: bytes(5, 33), dustLimitSatoshis: 354n },
    localShutdownScript: p2wpkhOf(6),
    funding: FUNDING,
    fundingSatoshis: 1_000_000n,
    toLocalMsat: 500_000_000n,
    confirmation: CONFIRMATION,
    shortChannelId: scidFromParts({ blockHeight: 100, transactionIndex: 1, outputIndex: 0 }),
    minimumDepth: 3,
    openedAtHeight: 100,
    feeratePerKw: 1_000,
    feeUpdates: [],
    outputs: [],
    ...data,
  };
  return fake({
    index: 1,
    nodeId: 'peer',
    data: all,
    lifecycle,
    value: { lifecycle, connection: 'online' },
    htlcs: htlcsOf(),
    isConfirmed: all.confirmation !== undefined,
    isEnded: lifecycle === 'closed' || lifecycle === 'abandoned',
    isUsable: lifecycle === 'normal',
    awaitsCommitment: false,
    rivalTxids: [],
    ...members,
  });
}

export const channelsOf = (all: readonly LiveChannel[]) => ({
  all: () => all,
  ...channelLookups(() => all),
  get: (index: number) => all.find((channel) => channel.index === index),
});

/** Returns a logger, and its lines as "level: message". */
export function notedLog(): { readonly logger: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const at =
    (level: string) =>
    (...words: unknown[]) =>
      void lines.push(`${level}: ${String(words.at(-1))}`);
  return { lines, logger: fake({ debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }) };
}

export function notedAlarms(): { readonly alarms: Alarms; readonly codes: () => string[] } {
  const alarms: Alarms = new Alarms({ logger: notedLog().logger });
  return { alarms, codes: () => alarms.list().map(({ code }) => code) };
}

/** Returns a `submit` for the events of channels, and the events that it got. */
export function notedEvents() {
  const events: { readonly type: string }[] = [];
  const submit = (_channelIndex: number, event: { readonly type: string }): void => void events.push(event);
  return { events, submit, types: () => events.map(({ type }) => type) };
}
