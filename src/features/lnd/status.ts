/** gRPC's status codes, and the error that carries one to the client. */
export const Code = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

/** Clients compare lnd's codes and texts, so a handler words the errors that lnd has too exactly as lnd does. */
export class StatusError extends Error {
  readonly code: Code;

  constructor(code: Code, message: string) {
    super(message);
    this.code = code;
  }
}

/** lnd reports most errors with the code UNKNOWN. */
export const failure = (message: string): StatusError => new StatusError(Code.unknown, message);

export const notFound = (message: string): StatusError => new StatusError(Code.notFound, message);

/** Refuses a field, by its name in lnd's definitions, whose value Runnel cannot honour. */
export const unsupported = (field: string, reason = 'leave it out'): StatusError =>
  new StatusError(Code.invalidArgument, `Runnel cannot honour the field ${field}: ${reason}`);
