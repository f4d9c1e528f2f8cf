import { RunnelError } from '../../../protocols/errors.ts';

/**
 * What a developer, or the paywall's surroundings, got wrong:
 *
 * - `paywall_option`: an option of `paywall()` has no sense
 * - `paywall_price`: a price is no amount, such as a number where a bigint is expected
 * - `paywall_charge`: a handler charged more than the price's maximum, or a wrong amount
 * - `paywall_in_use`: the process that keeps the folder has another shop or version, or does not answer
 * - `paywall_closed`: the paywall was closed
 * - `paywall_disk`: the disk refuses, so nothing can be sold; or the folder's database is damaged
 * - `paywall_store`: PostgreSQL does not answer, or is unfit to keep money
 * - `paywall_moved`: the folder was imported into PostgreSQL
 * - `paywall_node`: the node does not answer, or refuses what the paywall asks
 * - `paywall_thread`: a thread that checks signatures broke down, so the app checks them by itself
 */
export type PaywallErrorCode =
  | 'paywall_option'
  | 'paywall_price'
  | 'paywall_charge'
  | 'paywall_in_use'
  | 'paywall_closed'
  | 'paywall_disk'
  | 'paywall_store'
  | 'paywall_moved'
  | 'paywall_node'
  | 'paywall_thread';

export class PaywallError extends RunnelError {
  declare readonly code: PaywallErrorCode;

  constructor(code: PaywallErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, {}, options);
  }
}
