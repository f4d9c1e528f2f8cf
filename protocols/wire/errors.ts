import { RunnelError } from '../errors.ts';

/**
 * The reasons why decoding or encoding a BOLT message can fail:
 *
 * - `wire_truncated`: the input ends too early.
 * - `wire_trailing_bytes`: bytes are left over in a TLV record or after a fixed-size value.
 * - `wire_too_long`: the data is too long for a message or for its length field.
 * - `wire_not_minimal`: a BigSize or a truncated integer is not minimally encoded.
 * - `wire_tlv_order`: the TLV types are not strictly increasing.
 * - `wire_unknown_even_tlv`: an unknown TLV record has an even type, so we must not ignore it.
 * - `wire_unknown_message`: the message type is unknown. The error is always an `UnknownMessageError`.
 * - `wire_bad_value`: a value is invalid for its type.
 */
export type WireErrorCode =
  | 'wire_truncated'
  | 'wire_trailing_bytes'
  | 'wire_too_long'
  | 'wire_not_minimal'
  | 'wire_tlv_order'
  | 'wire_unknown_even_tlv'
  | 'wire_unknown_message'
  | 'wire_bad_value';

/** Thrown for data that violates the BOLT wire format. Encoding and decoding throw only this error. */
export class WireError extends RunnelError {
  declare readonly code: WireErrorCode;

  constructor(
    code: WireErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(code, message, details, options);
  }
}

/**
 * Thrown for a message of an unknown type. The caller must ignore the message if its type is odd, and disconnect if its
 * type is even (BOLT 1, "Lightning Message Format").
 */
export class UnknownMessageError extends WireError {
  readonly typeNumber: number;

  constructor(typeNumber: number) {
    super('wire_unknown_message', `message type ${typeNumber} is not known`, { typeNumber });
    this.typeNumber = typeNumber;
  }

  /**
   * True if the unknown message type is odd, in which case we ignore the message. An unknown even type requires us to
   * close the connection.
   */
  get ignorable(): boolean {
    return this.typeNumber % 2 === 1;
  }
}

/**
 * If `error` is a `WireError`, prefixes its text with `place`. `place` names the wire message or field in which the
 * error occurred, such as `update_add_htlc` or `paymentHash`.
 */
export function inContext(error: unknown, place: string, details: Readonly<Record<string, unknown>> = {}): unknown {
  if (!(error instanceof WireError)) return error;
  return new WireError(error.code, `${place}: ${error.message}`, { ...error.details, ...details }, { cause: error });
}
