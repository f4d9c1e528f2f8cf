/**
 * The messages of libp2p's "Circuit Relay v2", by which a public node passes connections on to a node behind a NAT.
 * They are protocol buffers. Only the fields that Runnel uses are read or written.
 */
import { concat } from 'uint8arrays';
import { RunnelError } from './errors.ts';

/** A node asks a relay for a reservation or a circuit with the first. A relay brings a circuit with the second. */
export const HOP_PROTOCOL = '/libp2p/circuit/relay/0.2.0/hop';
export const STOP_PROTOCOL = '/libp2p/circuit/relay/0.2.0/stop';

export const relayStatus = {
  ok: 100,
  reservationRefused: 200,
  resourceLimitExceeded: 201,
  permissionDenied: 202,
  connectionFailed: 203,
  noReservation: 204,
  unexpectedMessage: 401,
} as const;
export type RelayStatus = (typeof relayStatus)[keyof typeof relayStatus];

export type HopRequest =
  | { readonly type: 'reserve' }
  /** `peer` is the multihash of the peer id that is to be reached. */
  | { readonly type: 'connect'; readonly peer: Uint8Array }
  | { readonly type: 'unexpected' };

const HOP = { type: 1, peer: 2, reservation: 3, limit: 4, status: 5 } as const;
const HOP_TYPES = { reserve: 0, connect: 1, status: 2 } as const;
const STOP = { type: 1, peer: 2, status: 4 } as const;
const STOP_CONNECT = 0;
const PEER_ID = 1;
const RESERVATION = { expire: 1, addrs: 2 } as const;

export const encodeReserve = (): Uint8Array => field(HOP.type, HOP_TYPES.reserve);

/** @throws RunnelError `malformed_relay_message`, as the other decoders do */
export function decodeHopRequest(bytes: Uint8Array): HopRequest {
  const fields = fieldsOf(bytes);
  if (fields.get(HOP.type) === HOP_TYPES.reserve) return { type: 'reserve' };
  const peer = fields.get(HOP.peer);
  const id = typeof peer === 'object' ? fieldsOf(peer).get(PEER_ID) : undefined;
  const isConnect = fields.get(HOP.type) === HOP_TYPES.connect && typeof id === 'object';
  return isConnect ? { type: 'connect', peer: id } : { type: 'unexpected' };
}

export interface Reservation {
  readonly expiresAtSeconds: number;
  /** The relay's own multiaddrs. */
  readonly addresses: readonly Uint8Array[];
}

export function encodeHopStatus(status: RelayStatus, reservation?: Reservation): Uint8Array {
  const terms = reservation && [
    field(RESERVATION.expire, reservation.expiresAtSeconds),
    ...reservation.addresses.map((address) => field(RESERVATION.addrs, address)),
  ];
  const granted = terms === undefined ? [] : [field(HOP.reservation, concat(terms))];
  return concat([field(HOP.type, HOP_TYPES.status), ...granted, field(HOP.status, status)]);
}

/** Whether a relay grants a reservation whose circuits it does not cut after some time or bytes. */
export function grantsUnlimited(answer: Uint8Array): boolean {
  const fields = fieldsOf(answer);
  const limit = fields.get(HOP.limit);
  const isLimited = typeof limit === 'object' && [...fieldsOf(limit).values()].some((value) => value !== 0);
  return fields.get(HOP.status) === relayStatus.ok && !isLimited;
}

/** `peer` is the multihash of the peer id that dials. */
export const encodeStopConnect = (peer: Uint8Array): Uint8Array =>
  concat([field(STOP.type, STOP_CONNECT), field(STOP.peer, field(PEER_ID, peer))]);

export const acceptsCircuit = (answer: Uint8Array): boolean => fieldsOf(answer).get(STOP.status) === relayStatus.ok;

/** The two wire types of protocol buffers that these messages have. */
const VARINT = 0;
const BYTES = 2;
const MAX_VARINT_BYTES = 10;

function field(number: number, value: number | Uint8Array): Uint8Array {
  if (typeof value === 'number') return Uint8Array.of(number * 8 + VARINT, ...varint(value));
  return concat([Uint8Array.of(number * 8 + BYTES, ...varint(value.length)), value]);
}

export const varint = (value: number): number[] =>
  value < 0x80 ? [value] : [0x80 + (value % 0x80), ...varint(Math.floor(value / 0x80))];

function fieldsOf(bytes: Uint8Array): Map<number, number | Uint8Array> {
  const fields = new Map<number, number | Uint8Array>();
  let at = 0;
  const next = (): number => {
    for (let value = 0, digits = 0; at < bytes.length && digits < MAX_VARINT_BYTES; digits++) {
      const byte = bytes[at++] ?? 0;
      value += (byte & 0x7f) * 0x80 ** digits;
      if (byte < 0x80) return value;
    }
    throw malformed();
  };
  while (at < bytes.length) {
    const [key, value] = [next(), next()];
    const isBytes = key % 8 === BYTES && value <= bytes.length - at;
    if (!isBytes && key % 8 !== VARINT) throw malformed();
    fields.set(Math.floor(key / 8), isBytes ? bytes.subarray(at, (at += value)) : value);
  }
  return fields;
}

const malformed = (): RunnelError =>
  new RunnelError('malformed_relay_message', 'expected a message of Circuit Relay v2, got other bytes');
