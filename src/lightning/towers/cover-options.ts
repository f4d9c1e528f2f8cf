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

/** The links to a node's towers need these parts of the node. */
export interface CoverOptions {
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
  /** Between two turns the channels are as they are on disk. */
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'known'>;
  readonly dispatcher: Pick<Dispatcher, 'submit'>;
  /** Here the wallet also owns the addresses of cold storage. */
  readonly wallet: Pick<Wallet, 'owns'>;
  /** Returns the script to which a channel's penalties pay. `presignedSat` is the amount of one that is signed ahead. */
  readonly penaltyScript: (channel: LiveChannel, presignedSat?: Sat) => Uint8Array;
  /**
   * A tower of somebody else gets a revoked state once it would give the peer this much more than the peer has. With 0
   * it gets every state at once.
   */
  readonly minGainSat: Sat;
  readonly blockHeight: () => number;
  /** Called on each connection with the channels, if any, of which a tower of the owner knows the same state as the disk. */
  readonly onAgreed?: ((channels: LiveChannel[]) => void) | undefined;
}

export interface LinkOptions extends CoverOptions {
  readonly tower: TowerRecord;
  readonly store: Pick<TowerStore, 'lastCheck' | 'saveCheck'>;
  /** Called when the link's status or last check may have changed. */
  readonly onStatus: () => void;
}
