import { secp256k1 } from '../crypto/secp256k1.ts';
import { MAX_MSAT, MAX_SATOSHIS, type Msat, type Sat, type Txid } from '../units.ts';
import { bytes, checked, type Codec } from './codec.ts';
import { WireError } from './errors.ts';

/** Commitment numbers have 48 bits (BOLT 2, "Message Retransmission"). */
export const MAX_COMMITMENT_NUMBER = 2 ** 48 - 1;

export const u8 = unsigned(1);
export const u16 = unsigned(2);
export const u32 = unsigned(4);
export const u64: Codec<bigint> = {
  read: (reader) => reader.uint64(),
  write: (writer, value) => writer.uint64(value),
};

export const s8 = signed(1);
export const s16 = signed(2);
export const s32 = signed(4);
export const s64: Codec<bigint> = {
  read: (reader) => BigInt.asIntN(64, reader.uint64()),
  write(writer, value) {
    if (typeof value !== 'bigint' || BigInt.asIntN(64, value) !== value) {
      throw new WireError('wire_bad_value', `expected a signed 64-bit bigint, got ${String(value)}`);
    }
    writer.uint64(BigInt.asUintN(64, value));
  },
};

/** An amount of money in satoshis. Values above 21 million bitcoin are rejected. */
export const satoshis: Codec<Sat> = checked(u64, (value) => requireAtMost(value, MAX_SATOSHIS, 'satoshis'));
/**
 * An amount in satoshis that may be negative. For example, the contribution to a splice is negative for a splice-out.
 */
export const signedSatoshis: Codec<Sat> = checked(s64, (value) =>
  requireAtMost(value < 0n ? -value : value, MAX_SATOSHIS, 'satoshis'),
);
export const msat: Codec<Msat> = checked(u64, (value) => requireAtMost(value, MAX_MSAT, 'millisatoshis'));

/** Turns a codec for integers of up to 32 bits into a codec for `Msat` amounts, which are bigints. */
export const asMsat = (codec: Codec<number>): Codec<Msat> => ({
  read: (reader) => BigInt(codec.read(reader)),
  write: (writer, value) => codec.write(writer, Number(value)),
});

/** Codecs for fields that hold a limit. They accept any 64-bit value, since peers send 2^64-1 to mean "no limit". */
export const limitSatoshis: Codec<Sat> = u64;
export const limitMsat: Codec<Msat> = u64;

/** A commitment number. It has only 48 bits, but takes eight bytes on the wire. */
export const commitmentNumber: Codec<number> = {
  read(reader) {
    const value = reader.uint64();
    if (value > BigInt(MAX_COMMITMENT_NUMBER)) {
      throw new WireError('wire_bad_value', `expected a 48-bit commitment number, got ${value}`);
    }
    return Number(value);
  },
  write(writer, value) {
    writer.uint(0, 2);
    writer.uint(value, 6);
  },
};

export const bytes32 = bytes(32);
export const txid: Codec<Txid> = bytes32;
export const signature = bytes(64);
export const shortChannelId = u64;

/**
 * A 33-byte compressed point. This codec checks that the first byte is 2 or 3, but not that the point is on the curve.
 * Use this codec for keys that go straight into signature verification, since verification rejects an invalid point
 * anyway.
 */
export const point = checked(bytes(33), (value) => {
  if (value[0] !== 2 && value[0] !== 3) {
    throw new WireError('wire_bad_value', `expected a compressed point (first byte 2 or 3), got ${value[0]}`);
  }
});

/**
 * Like `point`, but reading also checks that the point is on the curve. The check takes 8 µs. Use this codec for points
 * from which we derive keys, so that the derivation cannot fail later.
 */
export const curvePoint: Codec<Uint8Array> = {
  read(reader) {
    const value = point.read(reader);
    if (!secp256k1.isPublicKey(value)) throw new WireError('wire_bad_value', 'expected a point on secp256k1');
    return value;
  },
  write: (writer, value) => point.write(writer, value),
};

function unsigned(size: number): Codec<number> {
  return {
    read: (reader) => reader.uint(size),
    write: (writer, value) => writer.uint(value, size),
  };
}

function signed(size: number): Codec<number> {
  const half = 256 ** size / 2;
  return {
    read(reader) {
      const value = reader.uint(size);
      return value < half ? value : value - 2 * half;
    },
    write(writer, value) {
      if (!Number.isInteger(value) || value < -half || value >= half) {
        throw new WireError('wire_bad_value', `expected a signed integer of ${size} bytes, got ${String(value)}`);
      }
      writer.uint(value < 0 ? value + 2 * half : value, size);
    },
  };
}

function requireAtMost(value: bigint, limit: bigint, unit: string): void {
  if (value > limit) throw new WireError('wire_bad_value', `expected at most ${limit} ${unit}, got ${value}`);
}
