import { RunnelError } from '../errors.ts';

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

/** An LSP refuses a request. Its handler throws this error, and the client's call rejects with it. */
export class LspsRefusal extends RunnelError {
  declare readonly code: 'provider_refused';
  readonly rpcCode: number;

  /** `data` must be plain JSON, since it crosses the wire. */
  constructor(rpcCode: number, message: string, data: Readonly<Record<string, unknown>> = {}) {
    super('provider_refused', message, data);
    this.rpcCode = rpcCode;
  }
}

/** An LSP sent no response, or a response that violates the bLIP. */
export class LspsError extends RunnelError {
  declare readonly code: 'provider_unreachable' | 'provider_bad_answer';
}
