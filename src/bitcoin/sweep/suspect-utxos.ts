import type { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import type { Chain } from '../chain/chain.ts';
import { failsScript } from '../chain/errors.ts';
import { outpointText, type Outpoint } from '../wallet/records.ts';
import { without } from '../wallet/utxo-set.ts';
import type { Rejection } from './broadcaster.ts';
import type { Job } from './job.ts';
import type { Round } from './round.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { outpointKey, walletInputsOf, type Sweep } from './sweep.ts';

export type UtxoChain = Pick<Chain, 'tip' | 'unspentOutput' | 'mempoolSpends' | 'light'>;

interface Suspects {
  readonly utxos: readonly Outpoint[];
  readonly rejections: number;
  /** Describes the first transaction that was invalid. */
  readonly alarm: string | undefined;
}

/**
 * Finds the wallet UTXOs that may be the reason for a rejected sweep, so that the next attempt prefers others. Our record
 * of a UTXO can be wrong, and the backend does not say which input is at fault.
 */
export class SuspectUtxos {
  readonly #byClaim = new Map<string, Suspects>();
  /** The backend lacks these UTXOs, or knows them with another amount. */
  #wrong: Outpoint[] = [];
  #height = 0;
  #verified: Outpoint[] = [];
  /** These UTXOs were in an invalid transaction, and in no accepted one since. All claims and splits prefer others. */
  #invalid: Outpoint[] = [];
  /** A split has no other input, so these UTXOs are certainly at fault. */
  #unsplittable: Outpoint[] = [];

  /**
   * Returns the candidates for a split that are above suspicion, and then those that are a last resort. A claim can be
   * invalid by its own input, and must not keep a sound UTXO from all other claims.
   */
  ranked<Source extends { readonly utxo: Outpoint }>(sources: readonly Source[]): Source[][] {
    const isAmong = (utxos: readonly Outpoint[], { utxo }: Source): boolean => without([utxo], utxos).length === 0;
    return [
      sources.filter((each) => !isAmong(this.#invalid, each)),
      sources.filter((each) => isAmong(this.#invalid, each) && !isAmong(this.#unsplittable, each)),
    ];
  }

  /** Returns true if the rejection is not worth waiting out, since the sweep needs other UTXOs. */
  review(sweep: Sweep, rejection: Rejection | undefined, isStuck: boolean): boolean {
    const tried = walletInputsOf(sweep);
    if (rejection === undefined && this.#invalid.length > 0) this.#invalid = without(this.#invalid, tried);
    const wrong = without(tried, without(tried, this.#wrong));
    const fails = rejection !== undefined && failsScript(rejection.reason);
    if (tried.length === 0 || (wrong.length === 0 && !fails && !isStuck)) return false;
    const [utxos, text] =
      wrong.length > 0
        ? [wrong, `the chain backend does not know ${names(wrong)} as the wallet has recorded it`]
        : [tried, fails ? `a signature for ${names(tried)} may be invalid (${rejection.reason})` : undefined];
    for (const { key } of sweep.claimed) {
      const { utxos: known = [], rejections = 0, alarm = text } = this.#byClaim.get(key) ?? {};
      this.#byClaim.set(key, { utxos: [...known, ...without(utxos, known)], rejections: rejections + 1, alarm });
    }
    if (text === undefined) return false;
    this.#invalid.push(...without(utxos, this.#invalid));
    if (sweep.claimed.length === 0) this.#unsplittable.push(...without(utxos, this.#unsplittable));
    return true;
  }

  /**
   * Compares the UTXOs of rejected sweeps with the backend's, and returns true if it finds a wrong one. The reason for the
   * rejection cannot tell us: bitcoind blames the fee of a package whose CPFP transaction has a missing input.
   */
  async verify(rejected: readonly Sweep[], wallet: SweepWallet, chain: UtxoChain, height: number): Promise<boolean> {
    if (chain.light !== undefined) return false;
    const wrong: Outpoint[] = [];
    for (const utxo of without(rejected.flatMap(walletInputsOf), [...this.#verified, ...this.#wrong])) {
      const isKnown = async (): Promise<boolean> =>
        (await chain.unspentOutput(utxo.txid, utxo.outputIndex))?.amountSat === wallet.utxoSat(utxo);
      // A peer can evict the transaction that spends the UTXO between two questions, so we ask the first one again.
      const isSound = (await isKnown()) || (await chain.mempoolSpends([utxo])).length > 0 || (await isKnown());
      (isSound ? this.#verified : wrong).push(utxo);
    }
    // A block that only one of us has seen may have created or spent the UTXO.
    if (wrong.length === 0 || (await chain.tip()).height !== height) return false;
    this.#wrong.push(...wrong);
    return true;
  }

  /** Call this before each round. A UTXO is compared anew in each block, so that no mistake about it lasts. */
  begin({ claims, height }: Round): void {
    if (height !== this.#height) [this.#height, this.#wrong, this.#verified] = [height, [], []];
    for (const key of this.#byClaim.keys()) if (!claims.has(key)) this.#byClaim.delete(key);
    if (claims.size === 0) [this.#invalid, this.#unsplittable] = [[], []];
  }

  /**
   * The job is to leave out all suspects, or else one, which changes with each rejection. A wallet that needs most of its
   * UTXOs thus finds the faulty one too.
   */
  markedIn(job: Job): Job {
    const known = job.claims.map(({ claim }) => this.#byClaim.get(outpointKey(claim.outpoint))).find(Boolean);
    const place = known === undefined ? 0 : known.rejections % known.utxos.length;
    const sets = [[...this.#invalid, ...(known?.utxos ?? [])], known?.utxos.slice(place, place + 1) ?? [], []];
    const suspects = sets.map((utxos) => [...this.#wrong, ...utxos]).filter(({ length }) => length > 0);
    return suspects.length === 0 ? job : { ...job, suspects };
  }

  /** Returns true if the sweep has wallet UTXOs, and `review` has not yet blamed any for a sweep of its first claim. */
  isFirstFailure(sweep: Sweep): boolean {
    return walletInputsOf(sweep).length > 0 && !this.#byClaim.has(sweep.claimed[0]?.key ?? '');
  }

  /** Returns true if the sweep of a marked job had no other UTXOs than those of an invalid transaction. */
  isLastResort(sweep: Sweep, { suspects = [] }: Job): boolean {
    const inputs = walletInputsOf(sweep);
    return [this.#invalid, ...suspects].every((utxos) => without(inputs, utxos).length < inputs.length);
  }

  /** The alarm lasts until the claim is resolved, although the next attempt may be accepted at once. */
  raiseAlarms(claims: Round['claims'], alarms: RoundAlarms): void {
    for (const [key, { alarm }] of this.#byClaim) {
      const channelIndex = claims.get(key)?.channelIndex;
      if (alarm === undefined || channelIndex === undefined) continue;
      const message = `a closed channel's transaction was rejected, so the node tries other UTXOs: ${alarm}`;
      alarms.raise('broadcast_rejected', channelIndex, message);
    }
  }
}

const names = (utxos: readonly Outpoint[]): string =>
  utxos.length === 1 ? `the UTXO ${utxos.map(outpointText).join()}` : `one of ${utxos.length} UTXOs`;
