import type { ComponentLogger, Logger } from '@libp2p/interface';

const ignore = (): void => {};

const silent: Logger = Object.assign(() => {}, {
  error: ignore,
  trace: ignore,
  enabled: false,
  newScope: () => silent,
});

/**
 * libp2p prints its own log only if the variable `DEBUG` asks for it. Its default logger still builds several objects for
 * each connection and each stream, which this one does not.
 */
export const loggerOption = (): { readonly logger?: ComponentLogger } =>
  process.env.DEBUG ? {} : { logger: { forComponent: () => silent } };
