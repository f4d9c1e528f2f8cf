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
  /** Read the channels only between turns, when they match what is on disk. */
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'known'>;
  readonly dispatcher: Pick<Dispatcher, 'submit'>;
  /** This `owns` also returns true for cold storage addresses. */
  readonly wallet: Pick<Wallet, 'owns'>;
  /**
   * Returns the output script for a channel's penalty transactions. If we sign the penalty in advance, `presignedSat`
   * is its amount.
   */
  readonly penaltyScript: (channel: LiveChannel, presignedSat?: Sat) => Uint8Array;
  /**
   * We upload a revoked state to third-party towers only once the peer could gain this much by broadcasting it. The
   * gain is the peer's payout in that state, minus its current balance. With 0, every state is uploaded immediately.
   */
  readonly minGainSat: Sat;
  readonly blockHeight: () => number;
  /**
   * Called on each connection to the owner's tower. It gets the channels for which the tower has the same state as our
   * database.
   */
  readonly onAgreed?: ((channels: LiveChannel[]) => void) | undefined;
}

export interface LinkOptions extends TowerClientOptions {
  readonly tower: TowerRecord;
  readonly store: Pick<TowerStore, 'lastCheck' | 'saveCheck'>;
  /** Called when the tower's status or last check may have changed. */
  readonly onStatus: () => void;
}
