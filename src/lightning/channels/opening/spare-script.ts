import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';

/**
 * Reuses one wallet script for all channel opens until an open succeeds. If each attempt got a fresh script, an
 * attacker could use up the wallet's addresses with failed opens.
 */
export class SpareScript {
  readonly #wallet: Pick<Wallet, 'newAddress'>;
  #script: Uint8Array | undefined;

  constructor(wallet: Pick<Wallet, 'newAddress'>) {
    this.#wallet = wallet;
  }

  current(): Uint8Array {
    this.#script ??= this.#wallet.newAddress().script;
    return this.#script;
  }

  /** Call this when a channel has opened with the current script, so that the next open gets a fresh script. */
  used(): void {
    this.#script = undefined;
  }
}
