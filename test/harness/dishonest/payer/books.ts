import { toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import type { MeshChain } from '../../../../src/devnet/testing/simulated/chain.ts';
import type { Channel } from './channel.ts';
import { priceOf, worthMsat } from './goods.ts';
import type { Answer } from './shop.ts';

/** "Too little was paid to be worth a transaction": a closing costs some hundred satoshis. */
const TOO_LITTLE_MSAT: Msat = 1_000_000n;

/** Who pays for an answer. All credits count as one, since payments can move between them. */
export type Source = Channel | 'credit';

/** Counts what has reached the payer, by the shop's list of prices. It believes no receipt and no sum of the seller. */
export class Books {
  readonly channels: Channel[] = [];
  #onCreditMsat: Msat = 0n;
  /** Requests with the same key, method and address are one purchase, which is worth as much as its dearest answer. */
  readonly #answers = new Map<string, Msat>();

  /** Returns whether the answer was worth anything. */
  received(source: Source, { status, run, body }: Answer): boolean {
    if (run === undefined || status >= 400 || body.length === 0) return false;
    const { id, wish } = run;
    const { method, tier, item, key } = wish;
    const request = key === 0 ? [id] : [key, method, tier, item];
    const name = [source === 'credit' ? source : source.name, ...request].join();
    // A crash may cost the seller one second of a stream.
    const { msatPerSecond = 0n } = priceOf(wish) as { readonly msatPerSecond?: Msat };
    const moreMsat = worthMsat(wish, body.length) - msatPerSecond - (this.#answers.get(name) ?? 0n);
    if (moreMsat <= 0n) return true;
    this.#answers.set(name, (this.#answers.get(name) ?? 0n) + moreMsat);
    if (source === 'credit') this.#onCreditMsat += moreMsat;
    else source.receivedMsat.http += moreMsat;
    return true;
  }

  /** "Nothing is served that is not signed for." */
  unsigned(): string[] {
    return this.channels
      .filter(({ owedMsat, signedMsat }) => owedMsat > toMsat(toSatCeil(signedMsat)))
      .map((channel) => `the seller gave more than was signed: ${gave(channel)}, ${channel.signedMsat} msat signed`);
  }

  /** To be called when all channels have expired. `gainedMsat` came by Lightning, less the refunds. */
  uncollected(chain: MeshChain, gainedMsat: Msat): string[] {
    const faults = this.channels.flatMap((channel) => {
      const collectedMsat = channel.collectedMsat(chain);
      const isExcused =
        collectedMsat === 0n && channel.owedMsat < TOO_LITTLE_MSAT && chain.has(channel.terms.outpoint.txid);
      if (channel.owedMsat <= collectedMsat || isExcused) return [];
      return [`the seller collected less on chain than it gave: ${gave(channel)}, ${collectedMsat} msat collected`];
    });
    if (this.#onCreditMsat <= gainedMsat) return faults;
    return [...faults, `the seller served more on credit than it kept: ${this.#onCreditMsat} for ${gainedMsat} msat`];
  }
}

const gave = ({ receivedMsat: { http, peer } }: Channel): string => `${http} msat served, ${peer} msat announced`;
