import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';

/**
 * Gives all attempts to open a channel the same script until one attempt succeeds. Otherwise an attacker could use up
 * the wallet's addresses.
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

  /** Must be called when a channel keeps the script: the next attempt gets a new one. */
  used(): void {
    this.#script = undefined;
  }
}
