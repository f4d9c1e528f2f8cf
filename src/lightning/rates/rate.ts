import { RunnelError } from '../../../protocols/errors.ts';
import type { FiatPrice } from '../../common/currencies.ts';

/** An exchange rate that has passed the checks. */
export interface ExchangeRate {
  readonly currency: string;
  /** What one bitcoin costs, as a decimal number. */
  readonly rate: string;
  /** The name of the source that gave it. */
  readonly source: string;
  /** The time that the source gave for it, or else that of the source's answer. */
  readonly timeMs: number;
}

/** The price of an invoice, and the rate at which it was converted. It is stored as JSON. */
export type Conversion = FiatPrice & ExchangeRate;

/** A source's answer, of which nothing is checked yet. */
export interface RateAnswer {
  readonly rate: unknown;
  /** A `Date`, ISO 8601, or Unix time in seconds or milliseconds. Undefined if the source tells none. */
  readonly time?: unknown;
}

export interface RateSource {
  /** The name is stored and shown, so it must hold no secret. */
  readonly name: string;
  /** The default is `SOURCE_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
  /** `signal` is aborted once nobody waits for the answer. */
  ask(currency: string, signal: AbortSignal): Promise<RateAnswer>;
}

export const SOURCE_TIMEOUT_MS = 5_000;
/** The name of the source whose rate the owner has written into the settings. */
export const FIXED = 'fixed';
/** An invoice holds its rate, so a payer could wait for a better one. This is its time unless its maker names another. */
export const PRICED_EXPIRY_SECONDS = 900;

export interface RateBounds {
  readonly currency: string;
  readonly lowest: string;
  readonly highest: string;
}

/** The settings of the table `[rates]`, which describes them. */
export interface RateSettings {
  readonly sources: readonly RateSource[];
  readonly minSources: number;
  readonly maxAgeSeconds: number;
  readonly maxSpreadPercent: number;
  readonly maxJumpPercent: number;
  readonly bounds: readonly RateBounds[];
}

export const DEFAULT_RATE_SETTINGS: RateSettings = {
  sources: [],
  minSources: 1,
  maxAgeSeconds: 600,
  maxSpreadPercent: 2,
  maxJumpPercent: 10,
  bounds: [],
};

export type RateErrorCode =
  | 'rate_no_source'
  /** Too few sources gave a rate that is well-formed and recent. */
  | 'rate_unavailable'
  | 'rate_disputed'
  | 'rate_jumped'
  | 'rate_out_of_bounds'
  /** The issuer of an offer asks for more than the price is worth at this node's rate. */
  | 'rate_exceeded';

export class RateError extends RunnelError {
  declare readonly code: RateErrorCode;

  constructor(code: RateErrorCode, message: string) {
    super(code, message, {});
  }
}
