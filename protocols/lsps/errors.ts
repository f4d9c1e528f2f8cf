import { RunnelError } from '../errors.ts';
import type { PeerText } from '../wire/peer-text.ts';

/** The error codes of JSON-RPC 2.0 and of bLIPs 50 to 52. */
export const LSPS_CODES = {
  parseError: -32700,
  methodNotFound: -32601,
  invalidParams: -32602,
  internalError: -32603,
  clientRejected: 1,
  optionMismatch: 100,
  orderNotFound: 101,
  unknownOrderToken: 102,
  unknownJitToken: 200,
  invalidOpeningFeeParams: 201,
  paymentTooSmall: 202,
  paymentTooLarge: 203,
} as const;

/** `property` and `unrecognized` name fields of the client's request. */
type RefusalData = Readonly<{ message?: PeerText; property?: string; unrecognized?: readonly string[] }>;

/** An LSP refuses a request. Its handler throws this error, and the client's call rejects with it. */
export class LspsRefusal extends RunnelError {
  declare readonly code: 'provider_refused';
  readonly rpcCode: number;
  readonly peerText: PeerText;

  /** `text` and `data` cross the wire. `message` is for the owner. */
  constructor(rpcCode: number, text: PeerText, data: RefusalData = {}, message: string = text) {
    super('provider_refused', message, data);
    this.peerText = text;
    this.rpcCode = rpcCode;
  }
}

/** An LSP sent no response, or a response that violates the bLIP. */
export class LspsError extends RunnelError {
  declare readonly code: 'provider_unreachable' | 'provider_bad_answer';
}
