/** Reads one entry of a graph file, as lnd, Core Lightning or Runnel wrote it. The functions throw `InputError`. */
import { minOf, toMsat, toSatCeil, MAX_SATOSHIS, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import { abridged } from '../../../common/input/error-size.ts';
import { InputError } from '../../../common/input/errors.ts';
import { scidIn } from '../../../common/input/short-channel-id.ts';
import type { EdgePolicy } from '../../../lightning/routing/graph/channel.ts';
import { isMap, isNodeId } from '../../topology/fields.ts';

export interface ChannelEntry {
  readonly shortChannelId: bigint;
  readonly ends: readonly [NodeId, NodeId];
  readonly capacityMsat: Msat;
  /** The policies of the two ends, in the order of `ends`. Core Lightning lists each direction on its own. */
  readonly policies: readonly [EdgePolicy | undefined, (EdgePolicy | undefined)?];
}

/** A copied policy has no age. This time is before that of any real `channel_update`. */
export const POLICY_TIMESTAMP = 1;
const [MAX_U16, MAX_U32, MAX_U64, MAX_I32] = [0xffffn, 0xffff_ffffn, 2n ** 64n - 1n, 0x7fff_ffffn];

/** Reads `539268x845x1`, `539268:845:1` or the decimal number. Returns undefined for any other text. */
export function readScid(text: string): bigint | undefined {
  try {
    return /^\d{1,20}$/.test(text) && BigInt(text) <= MAX_U64 ? BigInt(text) : scidIn(text);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}

/** Reads the fields of an object. Each method takes all the keys that the three programs have for a field. */
function fieldsOf(object: unknown, path = '') {
  if (!isMap(object)) throw new InputError('invalid_value', `${path}expected an object`);
  const keyOf = (keys: readonly string[]): string | undefined => keys.find((key) => (object[key] ?? null) !== null);
  const get = (...keys: string[]): unknown => object[keyOf(keys) ?? ''];
  const read = <Value>(keys: readonly string[], expected: string, from: (text: string) => Value | undefined): Value => {
    const value = get(...keys);
    const text = typeof value === 'object' ? 'an object' : String(value ?? 'nothing');
    const problem = (): string => `${path}${keyOf(keys) ?? keys.join(' or ')}: expected ${expected}, got `;
    const result = from(text);
    if (result === undefined) throw new InputError('invalid_value', problem() + abridged(text, 80));
    return result;
  };
  return {
    get,
    /** Protobuf's JSON leaves out a zero, and Core Lightning before 23.05 appends `msat` to an amount. */
    integer: (keys: readonly string[], max: bigint, min = 0n): bigint =>
      read(keys, `a whole number from ${min} to ${max}`, (text) => {
        const digits = keyOf(keys) === undefined ? '0' : /^(-?\d{1,20})(?:msat)?$/.exec(text)?.[1];
        return digits !== undefined && BigInt(digits) >= min && BigInt(digits) <= max ? BigInt(digits) : undefined;
      }),
    is: (key: string, value: boolean): boolean =>
      get(key) !== undefined && read([key], 'true or false', (text) => /^(true|false)$/.exec(text)?.[0]) === `${value}`,
    nodeId: (...keys: string[]): NodeId =>
      read(keys, 'a node id of 66 hex digits', (text) => (isNodeId(text) ? text.trim().toLowerCase() : undefined)),
    shortChannelId: (...keys: string[]): bigint => read(keys, 'a short channel id', readScid),
  };
}

function policyOf(object: unknown, path: string, capacityMsat: Msat): EdgePolicy | undefined {
  if (object === undefined) return undefined;
  const { get, integer, is } = fieldsOf(object, path);
  const number = (max: bigint, ...keys: string[]): number => Number(integer(keys, max));
  const signed = (...keys: string[]): number => Number(integer(keys, MAX_I32, -MAX_I32 - 1n));
  // Before 0.18, lnd shows an inbound fee only as a record of the update.
  const record = Buffer.from(String(fieldsOf(get('custom_records') ?? {}, path).get('55555')), 'hex');
  // lnd shows the minimum as a signed number.
  const minimumMsat = integer(['min_htlc', 'htlc_minimum_msat', 'htlcMinimumMsat'], MAX_U64, -(2n ** 63n));
  return {
    timestamp: POLICY_TIMESTAMP,
    disabled: is('disabled', true) || is('active', false),
    cltvExpiryDelta: number(MAX_U16, 'time_lock_delta', 'delay', 'cltvExpiryDelta'),
    htlcMinimumMsat: BigInt.asUintN(64, minimumMsat),
    // Updates from before 2019 have no maximum.
    htlcMaximumMsat: integer(['max_htlc_msat', 'htlc_maximum_msat', 'htlcMaximumMsat'], MAX_U64) || capacityMsat,
    feeBaseMsat: number(MAX_U32, 'fee_base_msat', 'base_fee_millisatoshi', 'feeBaseMsat'),
    feeProportionalMillionths: number(MAX_U32, 'fee_rate_milli_msat', 'fee_per_millionth', 'feeProportionalMillionths'),
    inboundFee:
      record.length === 8
        ? { baseMsat: record.readInt32BE(0), proportionalMillionths: record.readInt32BE(4) }
        : {
            baseMsat: signed('inbound_fee_base_msat', 'inboundFeeBaseMsat'),
            proportionalMillionths: signed('inbound_fee_rate_milli_msat', 'inboundFeeProportionalMillionths'),
          },
  };
}

/** Returns undefined for a channel that is not part of the public network. */
export function channelEntry(object: unknown): ChannelEntry | undefined {
  const { get, integer, is, nodeId, shortChannelId } = fieldsOf(object);
  if (is('public', false) || is('spent', true)) return undefined;
  const givenMsat =
    toMsat(integer(['capacity', 'satoshis', 'capacitySat'], MAX_SATOSHIS)) ||
    integer(['amount_msat'], toMsat(MAX_SATOSHIS));
  const ofEnd = (end: number): EdgePolicy | undefined =>
    policyOf(get(`node${end}_policy`, `policy${end}`), `policy of node${end}: `, givenMsat);
  const policies: ChannelEntry['policies'] = get('source') ? [policyOf(object, '', givenMsat)] : [ofEnd(1), ofEnd(2)];
  // A light node knows no capacities. It shows none, or the larger maximum of the two policies, rounded down.
  const [aMsat = 0n, bMsat = 0n] = policies.map((policy) => policy?.htlcMaximumMsat);
  const guessedMsat = toMsat(minOf(toSatCeil(aMsat > bMsat ? aMsat : bMsat), MAX_SATOSHIS));
  return {
    shortChannelId: shortChannelId('channel_id', 'short_channel_id', 'shortChannelId'),
    ends: [nodeId('node1_pub', 'source', 'node1'), nodeId('node2_pub', 'destination', 'node2')],
    capacityMsat: givenMsat === 0n || givenMsat + 1_000n === guessedMsat ? guessedMsat : givenMsat,
    policies,
  };
}

export function nodeEntry(object: unknown): readonly [nodeId: NodeId, alias: string] {
  const { get, nodeId } = fieldsOf(object);
  return [nodeId('pub_key', 'nodeid', 'nodeId'), typeof get('alias') === 'string' ? String(get('alias')) : ''];
}
