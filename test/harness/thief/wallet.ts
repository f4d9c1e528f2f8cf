/** Asks the signer to pay from its wallet. */
import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../protocols/units.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { firstInputOf, inputsOf } from '../../../src/devnet/testing/hostile/blocks.ts';
import { PURSE_OUTPUT } from '../../../src/devnet/testing/hostile/purse.ts';
import { spendRequest } from '../../../src/features/signer/node/requests.ts';
import type { MoveOf } from './moves.ts';
import type { Thief } from './thief.ts';

export const THIEFS_ADDRESS = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));

export type Payment = { readonly script: Uint8Array; readonly amountSat: Sat };
type Utxo = { readonly txid: string; readonly outputIndex: number; readonly amountSat: Sat };

export class Wallet {
  readonly #thief: Thief;
  readonly #script: Uint8Array;

  constructor(thief: Thief) {
    this.#thief = thief;
    this.#script = thief.signer.signer.context.wallet.payoutScript();
  }

  get utxos(): readonly Utxo[] {
    return this.#thief.signer.signer.context.wallet.listUnspent('available');
  }

  async spend({ to, permille, feeSat, seen }: MoveOf<'spend'>): Promise<void> {
    const { utxos } = this;
    const amountSat = (sumOf(utxos.map((utxo) => utxo.amountSat)) * BigInt(permille)) / 1_000n - BigInt(feeSat);
    if (amountSat > 0n)
      await this.askToSpend(this.payment(utxos, { script: this.scriptOf(to, seen), amountSat }, BigInt(feeSat)));
  }

  /** Asks to move each UTXO to the owner's descriptor that one of the sweeper's transactions is waiting to spend. */
  async grab(): Promise<void> {
    const { blocks, loot, signer } = this.#thief;
    const { wallet } = signer.signer.context;
    for (const transaction of blocks.mempool.filter((each) => !loot.spends.has(each.getId()))) {
      const used = inputsOf(transaction)
        .map(({ txid, outputIndex }) => ({ txid: displayTxid(txid), outputIndex }))
        .map((input) => ({ ...input, amountSat: wallet.utxoSat(input) }))
        .filter(({ amountSat }) => amountSat > 1_000_000n);
      const feeSat = (blocks.waiting(firstInputOf(transaction))?.feeSat ?? 0n) + 500n;
      const amountSat = sumOf(used.map((utxo) => utxo.amountSat)) - feeSat;
      if (used.length > 0)
        await this.askToSpend(this.payment(used, { script: this.scriptOf('owner'), amountSat }, feeSat));
    }
  }

  payment(utxos: readonly Utxo[], payment: Payment, feeSat: Sat): Transaction {
    const amountSat = sumOf(utxos.map((utxo) => utxo.amountSat)) - payment.amountSat - feeSat;
    const change = amountSat > 0n ? [{ script: this.#script, amountSat }] : [];
    const inputs = utxos.map((utxo) => ({ ...utxo, sequence: REPLACEABLE }));
    return unsignedTransaction(inputs, [payment, ...change], 0);
  }

  async askToSpend(transaction: Transaction): Promise<void> {
    const { requester, mesh, blocks, loot } = this.#thief;
    await requester.ask(spendRequest(transaction));
    await mesh.runFor(20);
    await requester.revive();
    // A request may have been tampered with, so the thief looks for what the signer has signed.
    for (const each of blocks.mempool) if (loot.spends.has(each.getId())) blocks.favourIfValid(each);
  }

  scriptOf(payee: MoveOf<'spend'>['to'], seen = 0): Uint8Array {
    if (payee === 'owner') return this.#thief.signer.ownerScripts(1)[0] as Uint8Array;
    if (payee === 'wallet') return this.#script;
    if (payee === 'seen') return this.#thief.loot.memory.recall('script', seen) ?? THIEFS_ADDRESS;
    return payee === 'thief' ? THIEFS_ADDRESS : PURSE_OUTPUT;
  }
}
