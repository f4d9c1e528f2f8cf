import type { Context } from '../../../protocols/offer/rules.ts';
import type { OfferSigner } from '../../bitcoin/keys/signer-api.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';
import type { Messenger } from '../onion-messages/messenger.ts';
import type { InTurnPayments } from '../payments/in-turn-payments.ts';
import type { UnexpectedEvent } from '../payments/records.ts';
import type { Rates } from '../rates/rates.ts';

/** The parts of BOLT 12 use this of the node. */
export interface Surroundings {
  readonly database: Database;
  readonly inTurnApi: InTurnPayments;
  readonly rates: Pick<Rates, 'get'>;
  readonly messenger: Pick<Messenger, 'ask' | 'handle' | 'reply' | 'pathsToSelf'>;
  readonly signer: OfferSigner;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly chainHash: Uint8Array;
  readonly logger: Logger;
  /** Tells whether others can find this node by its id: it has an announced channel. */
  readonly isAnnounced: () => boolean;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}

/** Returns what a code or an invoice is checked against now. */
export const contextOf = ({ chainHash, clock }: Pick<Surroundings, 'chainHash' | 'clock'>): Context => ({
  chainHash,
  nowMs: clock.now(),
});
