/** Thrown when the server answered with an error, or not at all (`unreachable`). */
export class ApiFailure extends Error {
  readonly code: string;
  readonly hint: string | undefined;
  /** True if the server said that it did not act. After any other failure it may have. */
  readonly isRefusal: boolean;

  constructor(code: string, message: string, hint?: string, isRefusal = false) {
    super(message);
    this.code = code;
    this.hint = hint;
    this.isRefusal = isRefusal;
  }
}
