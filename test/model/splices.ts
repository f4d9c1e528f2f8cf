import assert from 'node:assert/strict';
import { equals } from 'uint8arrays';
import { negotiated } from '../../machines/channel/context.ts';
import type { NegotiatedChannel } from '../../machines/channel/data.ts';
import type { ExternalChannelEvent, FundingDepth } from '../../machines/channel/events.ts';
import { onEachFunding, spliceNamed } from '../../machines/channel/splice/funding-views.ts';
import { fundingDepth, type ChannelPair, type Party } from '../harness/channel/pair.ts';
import { askToReplace, askToSplice } from '../harness/channel/splices.ts';
import type { Name } from './commands.ts';

const names = ['alice', 'bob'] as const;

/** Returns how many splices the party has completed. */
const locksOf = ({ data }: Party): number => data.formerFundings?.length ?? 0;
/** Each funding has a block of its own. */
const heightAfter = (locks: number): number => 101 + 100 * locks;

/** Returns the party's channel on the funding with this txid, if it signs for that. */
export const onFunding = ({ data }: Pick<Party, 'data'>, txid: Uint8Array): NegotiatedChannel | undefined =>
  onEachFunding(negotiated(data)).find(({ funding }) => equals(funding!.txid, txid));

/** Returns both views of each funding that the two parties have. They must have one. */
export function commonFundings(one: Party, other: Party): (readonly [NegotiatedChannel, NegotiatedChannel])[] {
  const common = onEachFunding(negotiated(one.data)).flatMap((mine) => {
    const theirs = onFunding(other, mine.funding!.txid);
    return theirs === undefined ? [] : [[mine, theirs] as const];
  });
  assert.notEqual(common.length, 0, 'the two have no funding in common');
  return common;
}

/** The party asks for a splice, or for the replacement of its own pending one. */
export function askForSplice(party: Party, amountSat: bigint): void {
  const last = party.data.splices?.at(-1);
  if (last?.isInitiator) askToReplace(party, last.feeratePerKw + 300);
  else if (last === undefined) askToSplice(party, amountSat);
}

/** Holds the splices that blocks have taken. Each node sees them at its own pace. */
export class SpliceChain {
  readonly #pair: ChannelPair;
  readonly #send: (name: Name, event: ExternalChannelEvent) => void;
  readonly #mined: { readonly txid: Uint8Array; readonly by: Name; readonly amountSat: bigint }[] = [];

  constructor(pair: ChannelPair, send: (name: Name, event: ExternalChannelEvent) => void) {
    this.#pair = pair;
    this.#send = send;
  }

  /** Returns what the side has added to its balance by the splices that blocks hold. */
  addedMsat(name: Name): bigint {
    return this.#mined.reduce((sum, { by, amountSat }) => sum + (by === name ? amountSat * 1000n : 0n), 0n);
  }

  /** Returns the event for the depth of the funding that the party has now. */
  fundingDepth(party: Party, depth: number): FundingDepth {
    const event = fundingDepth(this.#pair, depth);
    const locks = locksOf(party);
    const amountSat = this.#pair.alice.initialData().fundingSatoshis;
    const addedSat = this.#mined.slice(0, locks).reduce((sum, each) => sum + each.amountSat, 0n);
    return { ...event, blockHeight: heightAfter(locks), amountSat: amountSat + addedSat };
  }

  mine(which: number): void {
    const signed = names
      .filter((by) => locksOf(this.#pair[by]) === this.#mined.length)
      .flatMap((by) =>
        (this.#pair[by].data.splices ?? [])
          .filter(({ isInitiator, remoteSignatures }) => isInitiator && remoteSignatures !== undefined)
          .map(({ funding, contribution }) => ({ txid: funding.txid, by, amountSat: contribution.amountSat })),
      );
    const taken = signed[which % signed.length];
    if (taken !== undefined) this.#mined.push(taken);
  }

  see(name: Name, depth: number): void {
    const party = this.#pair[name];
    const txid = this.#mined[locksOf(party)]?.txid;
    if (txid === undefined) return;
    const splice = spliceNamed(party.data, txid);
    assert.ok(splice?.localSignatures, `a block holds a splice on which ${name} has no commitment`);
    if (depth <= (splice.confirmation?.depth ?? 0)) return;
    this.#tell(party, txid, depth);
  }

  reorg(): void {
    const txid = this.#mined.at(-1)?.txid;
    const parties = names.map((name) => this.#pair[name]);
    const splices = parties.map(({ data }) => txid && spliceNamed(data, txid));
    if (txid === undefined || splices.some((splice) => splice === undefined || splice.isLockedLocally)) return;
    this.#mined.pop();
    for (const [at, party] of parties.entries()) if (splices[at]?.confirmation) this.#tell(party, txid, 0);
  }

  #tell(party: Party, txid: Uint8Array, depth: number): void {
    const blockHeight = heightAfter(locksOf(party) + 1);
    this.#send(party.name, { type: 'spliceDepth', txid, depth, blockHeight, transactionIndex: 1 });
  }
}
