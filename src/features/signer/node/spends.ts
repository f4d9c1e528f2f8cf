import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../../protocols/hex.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { CoreParts } from '../../../api/core-parts.ts';
import { BroadcastRejectedError, ChainUnavailableError } from '../../../bitcoin/chain/errors.ts';
import { MAX_LAG_BLOCKS } from './chain-problem.ts';
import { pendingOf, type Refused, type SignerLink } from './link.ts';
import { spendRequest } from './requests.ts';

/** After this long, a transaction waits for the next block. */
const PATIENCE_MS = 20_000;

type Parts = Pick<CoreParts, 'wallet' | 'feed' | 'tasks'>;

/** Passes the transactions of the node's wallet to the signer, once the signer's chain has their inputs. */
export class SignerSpends {
  readonly #node: Parts;
  readonly #link: SignerLink;
  readonly #onRefused: (refusal: Refused) => void;

  constructor(node: Parts, link: SignerLink, onRefused: (refusal: Refused) => void) {
    this.#node = node;
    this.#link = link;
    this.#onRefused = onRefused;
  }

  /** Returns a reason if the signer's chain is too far behind for any transaction. */
  get lagFault(): PeerText | undefined {
    return this.#link.signs && this.#lag > MAX_LAG_BLOCKS ? this.#lagText : undefined;
  }

  /** Resolves when the signer has signed a transaction of the wallet. The signer broadcasts it. */
  async spend(transaction: Transaction): Promise<void> {
    // The signer has another chain backend, and may not have seen the block with the inputs yet.
    const heights = transaction.ins.map(({ hash }) => this.#node.wallet.confirmationHeight(displayTxid(hash)) ?? 0);
    const isBehind = (): boolean =>
      this.#lag > MAX_LAG_BLOCKS || heights.some((height) => height > (this.#link.status?.height ?? 0));
    for (let waitedMs = 0; this.#link.signs && isBehind() && waitedMs < PATIENCE_MS; waitedMs += 50)
      await this.#node.tasks.sleep(50);
    const txid = transaction.getId();
    const unreachable = (): Error => new ChainUnavailableError(`the signer is unreachable: ${this.#link.problem}`);
    if (!this.#link.signs) throw unreachable();
    if (isBehind()) throw new ChainUnavailableError(this.#lagText);
    return new Promise((resolve, reject) => {
      const onRefused = (refusal: Refused): boolean => {
        this.#onRefused(refusal);
        const message = `the signer refuses the transaction (rule ${refusal.rule}): ${refusal.reason}`;
        if (refusal.rule === 'signer_behind') reject(new ChainUnavailableError(message));
        else reject(Object.assign(new BroadcastRejectedError(txid, message), { message }));
        return true;
      };
      // The node repeats its unconfirmed transactions with each block, so an unanswered one need not wait.
      const onLost = (): void => reject(unreachable());
      this.#link.push([pendingOf(spendRequest(transaction), { onDone: () => resolve(), onRefused, onLost })]);
    });
  }

  get #lag(): number {
    return this.#node.feed.height - (this.#link.status?.height ?? 0);
  }

  get #lagText(): PeerText {
    return peerText`the node's signer is ${this.#lag} blocks behind: check its bitcoind, and try again`;
  }
}
