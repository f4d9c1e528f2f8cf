/** Reads one entry of a graph file, as lnd, Core Lightning or Runnel wrote it. */
import { minOf, toMsat, MAX_SATOSHIS, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import { abridged } from '../../../common/input/error-size.ts';
import { InputError } from '../../../common/input/errors.ts';
import { camelCase } from '../../../common/input/field-values.ts';
import { scidIn } from '../../../common/input/short-channel-id.ts';
import type { EdgePolicy } from '../../../lightning/routing/graph/channel.ts';

export interface ChannelEntry {
  readonly shortChannelId: bigint;
  readonly ends: readonly [NodeId, NodeId];
  readonly capacityMsat: Msat;
  /** The policies of the two ends, in the order of `ends`. */
  readonly policies: readonly [EdgePolicy | undefined, EdgePolicy | undefined];
  /** Core Lightning lists each direction of a channel on its own. */
  readonly isOneDirection?: true;
}

/** A copied policy has no age. This time is before that of any real `channel_update`. */
export const POLICY_TIMESTAMP = 1;

const [MAX_U16, MAX_U32, MAX_U64] = [0xffffn, 0xffff_ffffn, 2n ** 64n - 1n];
const MAX_CAPACITY_MSAT = toMsat(MAX_SATOSHIS);
const camelCases = new Map<string, string>();

/** Reads `539268x845x1` or `539268:845:1`. Returns undefined for any other text, and for a part that is too large. */
export function readScid(text: string): bigint | undefined {
  try {
    return scidIn(text);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}

/** An object of the file. Its methods throw `InputError`, and name the field. */
export class Fields {
  readonly #object: Readonly<Record<string, unknown>>;
  readonly #path: string;

  constructor(object: object, path = '') {
    this.#object = object as Record<string, unknown>;
    this.#path = path;
  }

  /** Protobuf's JSON spells the keys of lnd in camel case. */
  get(key: string): unknown {
    if (!camelCases.has(key)) camelCases.set(key, camelCase(key));
    return this.#object[key] ?? this.#object[camelCases.get(key) ?? key] ?? undefined;
  }

  inner(key: string): Fields | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    return typeof value === 'object' ? new Fields(value as object, `${key}.`) : this.refuse(key, 'an object');
  }

  /** Reads a number, or its digits in a string. Core Lightning before 23.05 appends `msat` to those. */
  integer(key: string, max: bigint, absent?: bigint, min = 0n): bigint {
    const value = this.get(key);
    if (value === undefined && absent !== undefined) return absent;
    const digits = typeof value === 'string' ? /^(-?\d{1,20})(?:msat)?$/.exec(value)?.[1] : undefined;
    // A JSON number rounds the largest value of 64 bits up.
    const integer = Number.isInteger(value) ? minOf(BigInt(value as number), MAX_U64) : digits && BigInt(digits);
    if (typeof integer === 'bigint' && integer >= min && integer <= max) return integer;
    return this.refuse(key, `a whole number from ${min} to ${max}`);
  }

  number(key: string, max: bigint, absent?: bigint): number {
    return Number(this.integer(key, max, absent));
  }

  signed(key: string): number {
    return Number(this.integer(key, 2n ** 31n - 1n, 0n, -(2n ** 31n)));
  }

  flag(key: string, absent: boolean): boolean {
    const value = this.get(key) ?? absent;
    return typeof value === 'boolean' ? value : this.refuse(key, 'true or false');
  }

  nodeId(key: string): NodeId {
    const value = this.get(key);
    const isId = typeof value === 'string' && /^0[23][0-9a-f]{64}$/i.test(value);
    return isId ? value.toLowerCase() : this.refuse(key, 'a node id of 66 hex digits');
  }

  shortChannelId(key: string): bigint {
    const value = this.get(key);
    if (typeof value === 'string' && /^\d+$/.test(value)) return this.integer(key, MAX_U64);
    return (typeof value === 'string' ? readScid(value) : undefined) ?? this.refuse(key, 'a short channel id');
  }

  refuse(key: string, expected: string): never {
    const got = abridged(JSON.stringify(this.get(key)) ?? 'nothing', 80);
    throw new InputError('invalid_value', `${this.#path}${key}: expected ${expected}, got ${got}`);
  }
}

/** Returns undefined for a channel that is not part of the public network. */
export function channelEntry(entry: Fields, text: string): ChannelEntry | undefined {
  if (entry.get('source') !== undefined) return ofCoreLightning(entry);
  if (entry.get('node1') !== undefined) return ofRunnel(entry);
  if (entry.get('node1_pub') !== undefined) return ofLnd(entry, text);
  throw new InputError(
    'invalid_value',
    'expected a channel of `lncli describegraph`, `lightning-cli listchannels` or `runnel graph --json`',
  );
}

/** Protobuf's JSON may leave out any field whose value is zero. */
function ofLnd(edge: Fields, text: string): ChannelEntry {
  // As a JSON number, the id has lost its last digits, so those are read from the text.
  const digits = typeof edge.get('channel_id') === 'number' ? /"channel_?id"\s*:\s*(\d+)\s*[,}]/i.exec(text)?.[1] : '';
  const ids = digits ? new Fields({ channel_id: digits }) : edge;
  const givenMsat = toMsat(edge.integer('capacity', MAX_SATOSHIS, 0n));
  const policyOf = (policy: Fields | undefined): EdgePolicy | undefined =>
    policy && {
      timestamp: POLICY_TIMESTAMP,
      disabled: policy.flag('disabled', false),
      cltvExpiryDelta: policy.number('time_lock_delta', MAX_U16, 0n),
      htlcMinimumMsat: BigInt.asUintN(64, policy.integer('min_htlc', MAX_U64, 0n, -(2n ** 63n))),
      // Updates from before 2019 have no maximum.
      htlcMaximumMsat: policy.integer('max_htlc_msat', MAX_U64, 0n) || givenMsat,
      feeBaseMsat: policy.number('fee_base_msat', MAX_U32, 0n),
      feeProportionalMillionths: policy.number('fee_rate_milli_msat', MAX_U32, 0n),
      inboundFee: inboundFeeOfLnd(policy),
    };
  const policies = [policyOf(edge.inner('node1_policy')), policyOf(edge.inner('node2_policy'))] as const;
  return {
    shortChannelId: ids.shortChannelId('channel_id'),
    ends: [edge.nodeId('node1_pub'), edge.nodeId('node2_pub')],
    capacityMsat: givenMsat || guessedCapacityMsat(policies),
    policies,
  };
}

/** Before 0.18, lnd shows another node's inbound fee only as a record of its update, in hex or base64. */
function inboundFeeOfLnd(policy: Fields): NonNullable<EdgePolicy['inboundFee']> {
  const record = policy.inner('custom_records')?.get('55555');
  const bytes = typeof record === 'string' ? Buffer.from(record, record.length === 16 ? 'hex' : 'base64') : undefined;
  if (bytes?.length === 8) return { baseMsat: bytes.readInt32BE(0), proportionalMillionths: bytes.readInt32BE(4) };
  return {
    baseMsat: policy.signed('inbound_fee_base_msat'),
    proportionalMillionths: policy.signed('inbound_fee_rate_milli_msat'),
  };
}

function ofCoreLightning(half: Fields): ChannelEntry | undefined {
  if (!half.flag('public', true)) return undefined;
  const capacityMsat =
    half.get('satoshis') === undefined
      ? half.integer('amount_msat', MAX_CAPACITY_MSAT)
      : toMsat(half.integer('satoshis', MAX_SATOSHIS));
  const policy = {
    timestamp: POLICY_TIMESTAMP,
    disabled: !half.flag('active', true),
    cltvExpiryDelta: half.number('delay', MAX_U16),
    htlcMinimumMsat: half.integer('htlc_minimum_msat', MAX_U64, 0n),
    htlcMaximumMsat: half.integer('htlc_maximum_msat', MAX_U64, capacityMsat),
    feeBaseMsat: half.number('base_fee_millisatoshi', MAX_U32),
    feeProportionalMillionths: half.number('fee_per_millionth', MAX_U32),
  };
  return {
    shortChannelId: half.shortChannelId('short_channel_id'),
    ends: [half.nodeId('source'), half.nodeId('destination')],
    capacityMsat,
    policies: [policy, undefined],
    isOneDirection: true,
  };
}

function ofRunnel(channel: Fields): ChannelEntry | undefined {
  if (channel.flag('spent', false)) return undefined;
  const policyOf = (policy: Fields | undefined): EdgePolicy | undefined =>
    policy && {
      timestamp: POLICY_TIMESTAMP,
      disabled: policy.flag('disabled', false),
      cltvExpiryDelta: policy.number('cltvExpiryDelta', MAX_U16),
      htlcMinimumMsat: policy.integer('htlcMinimumMsat', MAX_U64),
      htlcMaximumMsat: policy.integer('htlcMaximumMsat', MAX_U64),
      feeBaseMsat: policy.number('feeBaseMsat', MAX_U32),
      feeProportionalMillionths: policy.number('feeProportionalMillionths', MAX_U32),
      inboundFee: {
        baseMsat: policy.signed('inboundFeeBaseMsat'),
        proportionalMillionths: policy.signed('inboundFeeProportionalMillionths'),
      },
    };
  const policies = [policyOf(channel.inner('policy1')), policyOf(channel.inner('policy2'))] as const;
  const givenMsat = toMsat(channel.integer('capacitySat', MAX_SATOSHIS, 0n));
  const guessedMsat = guessedCapacityMsat(policies);
  return {
    shortChannelId: channel.shortChannelId('shortChannelId'),
    ends: [channel.nodeId('node1'), channel.nodeId('node2')],
    // A light node shows the larger maximum as the capacity, rounded down.
    capacityMsat: givenMsat === 0n || givenMsat + 1_000n === guessedMsat ? guessedMsat : givenMsat,
    policies,
  };
}

/** A light node knows no capacities. The larger maximum of the two policies stands for it, in whole satoshis. */
function guessedCapacityMsat([a, b]: ChannelEntry['policies']): Msat {
  const [aMsat = 0n, bMsat = 0n] = [a?.htlcMaximumMsat, b?.htlcMaximumMsat];
  return minOf((((aMsat > bMsat ? aMsat : bMsat) + 999n) / 1_000n) * 1_000n, MAX_CAPACITY_MSAT);
}

/** Returns the id and alias of an entry in the list of nodes, or undefined if it has no alias. */
export function nodeEntry(node: Fields): readonly [NodeId, string] | undefined {
  const alias = node.get('alias');
  const key = ['nodeId', 'nodeid'].find((each) => node.get(each) !== undefined) ?? 'pub_key';
  return typeof alias === 'string' && alias !== '' ? [node.nodeId(key), alias] : undefined;
}
