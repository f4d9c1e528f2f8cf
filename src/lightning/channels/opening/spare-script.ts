import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';

/**
 * Reuses one wallet script for all channel opens until an open succeeds. If each attempt got a fresh script, an
 * attacker could use up the wallet's addresses with failed opens.
 */
export class SpareScript {
  readonly #wallet: Pick<Wallet, 'newAddress' | 'cold' | 'isWatchOnly'>;
  #script: Uint8Array | undefined;

  constructor(wallet: Pick<Wallet, 'newAddress' | 'cold' | 'isWatchOnly'>) {
    this.#wallet = wallet;
  }

  current(): Uint8Array {
    // A validating signer accepts only the owner's descriptor. When a close begins, `coldPayout` reserves an address.
    const cold = this.#wallet.isWatchOnly ? this.#wallet.cold.next() : undefined;
    // A peer without `option_shutdown_anysegwit` refuses a Taproot script (BOLT 2, "Closing Initiation: shutdown").
    this.#script ??= (cold ?? this.#wallet.newAddress('p2wpkh')).script;
    return this.#script;
  }

  /** Call this when a channel has opened with the current script, so that the next open gets a fresh script. */
  used(): void {
    this.#script = undefined;
  }
}
