import type { Sat } from '../../../protocols/units.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { ScriptVerifier } from '../../bitcoin/script/verifier.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Database } from '../../common/storage/database.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { TowerTransport } from '../network/tower-transport.ts';
import type { TowerRecord, TowerStore } from './tower-store.ts';

/** The dependencies of the watchtower clients. */
export interface TowerClientOptions {
  readonly database: Database;
  readonly transport: TowerTransport;
  readonly signer: Pick<Signer, 'node' | 'channel'>;
  readonly alias: string;
  readonly chainHash: Uint8Array;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly loadScriptVerifier: () => Promise<ScriptVerifier>;
  readonly logger: Logger;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  /** Read the channels only between turns. During a turn, they may contain changes that are not on disk yet. */
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'known' | 'watch'>;
  readonly dispatcher: Pick<Dispatcher, 'submit'>;
  /**
   * Recognizes our own scripts. Here, `owns` returns true for cold storage addresses as well as for the wallet's
   * addresses.
   */
  readonly wallet: Pick<Wallet, 'owns'>;
  /**
   * Returns the script that a channel's penalty transactions pay to. For a penalty that we sign in advance,
   * `presignedSat` is the amount of the revoked output.
   */
  readonly penaltyScript: (channel: LiveChannel, presignedSat?: Sat) => Uint8Array;
  /**
   * We defer uploading a revoked state to third-party towers until the peer could gain at least this amount by
   * broadcasting the state. The gain is the peer's payout in the revoked state minus the peer's current balance. If
   * `minGainSat` is 0, every state is uploaded immediately.
   */
  readonly minGainSat: Sat;
  readonly blockHeight: () => number;
  /**
   * Called each time we connect to our own tower. `channels` are the channels for which the tower has the same state as
   * our database.
   */
  readonly onAgreed?: ((channels: LiveChannel[]) => void) | undefined;
}

export interface LinkOptions extends TowerClientOptions {
  readonly tower: TowerRecord;
  readonly store: Pick<TowerStore, 'lastCheck' | 'saveCheck'>;
  /** Called when the tower's status or last check may have changed. */
  readonly onStatus: () => void;
}
