import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { FeeReserve } from '../../lightning/fees/fee-reserve.ts';
import type { ChannelDriver } from './driver.ts';
import type { Feerates } from './feerates.ts';
import type { Ledger } from './ledger.ts';
import type { Openings } from './openings.ts';
import type { Rules, SignerPolicy } from './rules.ts';
import type { SignerStore } from './store.ts';

/** What the handlers of requests work with. They run within a turn, and their results leave after its commit. */
export interface SignerContext {
  readonly keys: Signer;
  readonly chainName: string;
  readonly chainHash: Uint8Array;
  readonly policy: SignerPolicy;
  readonly channelPolicy: ChannelPolicy;
  readonly rules: Rules;
  readonly store: SignerStore;
  readonly ledger: Ledger;
  readonly channels: ChannelManager;
  readonly driver: ChannelDriver;
  readonly wallet: Wallet;
  readonly reserve: FeeReserve;
  readonly feerates: Feerates;
  readonly openings: Openings;
  readonly height: () => number;
  readonly now: () => number;
  /** Returns false if the disk is nearly full. The signer then keeps the remaining space for closing channels. */
  readonly hasDiskSpace: () => boolean;
}

export const NOTHING: Uint8Array = new Uint8Array();
