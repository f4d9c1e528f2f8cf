import { RunnelError } from '../../../../protocols/errors.ts';

/** Thrown for a signature that was not checked, because the node or paywall is stopping. */
export class CheckerStoppedError extends RunnelError {
  constructor() {
    super('checker_stopped', 'the program is stopping, and checks no more signatures');
  }
}

/** Reported when a thread that checks signatures broke down. */
export class SignatureThreadError extends RunnelError {
  constructor(cause: Error) {
    super('signature_thread', `a thread that checks signatures crashed: ${cause.message}`, {}, { cause });
  }
}
