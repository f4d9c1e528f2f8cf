/** Describes the form of a journal's entries in an audit file. */
import { z } from 'zod';
import { promptAnswers } from '../../../machines/channel/events.ts';
import type { JournalEntry, JournalEvent } from '../../lightning/channels/journal.ts';
import { channelData, channelSnapshot, features, htlcRemoval, outputHtlc, policy, secretStore } from './data-schema.ts';
import { AuditError } from './errors.ts';
import { amount, bytes, count, funding, message, object, script, text, timeMs, transaction } from './field-schema.ts';
import { checkFields, ownPart, foundSpliceFields, requestFields } from './splice-schema.ts';

type Type = JournalEvent['type'];
type EventOf<T extends Type> = Extract<JournalEvent, { readonly type: T }>;

const event = <T extends Type>(
  type: T,
  shape: { readonly [K in Exclude<keyof EventOf<T>, 'type' | 'peerText'>]-?: z.core.$ZodType<EventOf<T>[K]> },
): z.ZodType<EventOf<T>> => z.strictObject({ type: z.literal(type), ...shape }) as unknown as z.ZodType<EventOf<T>>;

const events: { readonly [T in Type]: z.ZodType<EventOf<T>> } = {
  created: event('created', { data: channelData, policy }),
  checkpoint: event('checkpoint', {
    previous: bytes(32),
    snapshot: channelSnapshot,
    policy,
    revokedSecrets: secretStore,
  }),
  restored: event('restored', { policy }),
  message: event('message', { name: text }),
  connected: event('connected', { features }),
  disconnected: event('disconnected', {}),
  answerOverdue: event('answerOverdue', { message: z.enum(promptAnswers) }),
  openingTimedOut: event('openingTimedOut', {}),
  fundingTimedOut: event('fundingTimedOut', {}),
  fundingMissing: event('fundingMissing', {}),
  fundingSeen: event('fundingSeen', {}),
  fundingDoubleSpent: event('fundingDoubleSpent', {}),
  closeTo: event('closeTo', { script }),
  giveAlias: event('giveAlias', { alias: amount }),
  placeNeeded: event('placeNeeded', {}),
  preimageSeen: event('preimageSeen', { paymentPreimage: bytes(32) }),
  open: event('open', { pushMsat: amount }),
  recover: event('recover', {}),
  fundingReady: event('fundingReady', { transaction, txid: bytes(32), outputIndex: count }),
  fundingUnavailable: event('fundingUnavailable', { reason: text }),
  attemptConfirmed: event('attemptConfirmed', { txid: bytes(32) }),
  fundingFound: event('fundingFound', {
    funding,
    blockHeight: count,
    transactionIndex: count,
    amountSat: amount,
    script,
  }),
  fundingDepth: event('fundingDepth', {
    depth: count,
    blockHeight: count,
    transactionIndex: count,
    amountSat: amount,
    script,
  }),
  fundingSpent: event('fundingSpent', {
    transaction,
    blockHeight: count,
    depth: count,
    pastHtlcs: z.array(outputHtlc).optional(),
  }),
  blockConnected: event('blockConnected', {
    height: count,
    transactions: z.array(transaction),
    wasMissed: z.literal(true).optional(),
  }),
  blockDisconnected: event('blockDisconnected', { height: count }),
  addHtlc: event('addHtlc', {
    reference: text,
    amountMsat: amount,
    paymentHash: bytes(32),
    cltvExpiry: count,
    onionRoutingPacket: bytes(1366),
    pathKey: bytes(33).optional(),
    extraFeeMsat: amount.optional(),
  }),
  removeHtlc: event('removeHtlc', { id: amount, removal: htlcRemoval }),
  feeEstimate: event('feeEstimate', { feeratePerKw: count }),
  setFeerate: event('setFeerate', { feeratePerKw: count }),
  close: event('close', { scriptpubkey: script.optional(), feeratePerKw: count, isChosen: z.boolean().optional() }),
  closingFeerate: event('closingFeerate', { feeratePerKw: count }),
  quiesce: event('quiesce', {}),
  quiescenceTimedOut: event('quiescenceTimedOut', {}),
  splice: event('splice', requestFields),
  spliceApproved: event('spliceApproved', { ...checkFields, part: ownPart.optional() }),
  abortSplice: event('abortSplice', { reason: text }),
  spliceCoinsFreed: event('spliceCoinsFreed', {}),
  spliceCoinsReserved: event('spliceCoinsReserved', {}),
  rivalDepth: event('rivalDepth', { txid: bytes(32), depth: count, blockHeight: count }),
  spliceDepth: event('spliceDepth', { txid: bytes(32), depth: count, blockHeight: count, transactionIndex: count }),
  spliceFound: event('spliceFound', { ...foundSpliceFields, depth: count }),
  outputRuledOut: event('outputRuledOut', { txid: bytes(32), outputIndex: count }),
  outdated: event('outdated', { isBySigner: z.literal(true).optional() }),
  signatureRefused: event('signatureRefused', { number: count }),
  feerateRefused: event('feerateRefused', { feeratePerKw: count, maxFeeratePerKw: count }),
  forceClose: event('forceClose', {}),
  turnEnded: event('turnEnded', {}),
};

const anyEvent = z.custom<JournalEvent>(
  (value) =>
    typeof value === 'object' && value !== null && 'type' in value && Object.hasOwn(events, String(value.type)),
  {
    error: 'expected the event of a channel',
  },
);

const journalEntry = object<JournalEntry>({
  sequence: count,
  time: timeMs,
  event: anyEvent,
  wire: message.optional(),
  signed: z.array(message),
  points: z.record(z.string().regex(/^(?:0|[1-9][0-9]{0,14})$/), bytes(33)),
  transitions: z.record(z.string(), z.unknown()),
  htlcs: z.record(z.string(), text),
  stateHash: bytes(32).optional(),
});

/** Returns the value as an entry. Throws `AuditError` if it is not one. */
export function readEntry(value: unknown): JournalEntry {
  const entry = checked(journalEntry, value);
  checked<JournalEvent>(events[entry.event.type], entry.event, 'event');
  return entry;
}

/**
 * Returns the value if it has the form of the schema. Otherwise throws an `AuditError` that names the first wrong
 * field.
 */
export function checked<T>(schema: z.ZodType<T>, value: unknown, where?: string): T {
  const { success, error } = schema.safeParse(value);
  if (success) return value as T;
  const issue = error?.issues[0];
  const path = [where, ...(issue?.path ?? [])].filter((part) => part !== undefined).join('.');
  throw new AuditError('audit_malformed', `${path === '' ? 'it' : path}: ${issue?.message ?? 'not as expected'}`);
}
