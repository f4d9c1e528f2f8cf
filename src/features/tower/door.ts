import type { ChainEvent } from '../../bitcoin/chain/chain.ts';
import type { ConnectionHandlers, TowerConnection } from '../../lightning/network/tower-transport.ts';
import type { Breach } from './breach.ts';
import type { Invitation } from './invitations.ts';

/** A client has dialled this invitation, and has proved that it holds this key. */
export interface Caller {
  readonly invitation: Invitation;
  readonly clientKey: Uint8Array;
}

/** A door is one protocol of a tower, with all that its clients have left there and the penalties that follow. */
export interface Door {
  serve(connection: TowerConnection, caller: Caller): ConnectionHandlers;
  /** Called within the transaction that moves the tower's place in the chain. */
  handleChainEvent(event: ChainEvent): void;
  /** Called when the tower has processed all blocks that exist, to get penalties into the next one. */
  punish(height: number): void;
  /** Returns the breaches that the tower follows for the clients of an invitation. */
  breachesOf(invitation: Invitation): Breach[];
  /** Disconnects the clients of a tower URI, whose rows are deleted already. */
  withdrawn(invitation: Invitation): void;
  /** Resolves once nothing more will be written or broadcast. */
  stop(): Promise<void>;
}
