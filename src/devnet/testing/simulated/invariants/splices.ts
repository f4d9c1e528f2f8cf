/** Holds what the ends of a channel say about its splices against the transactions in the blocks. */
import { sumOf } from '../../../../../protocols/units.ts';
import { endName, type ChannelEnd, type MeshChannel } from './ends.ts';
import type { Coin, Ledger } from './ledger.ts';

/** Returns the outputs of a channel's fundings from its opening on, or undefined for one that no block has. */
export function fundingCoins({ snapshot: { data } }: ChannelEnd, ledger: Ledger): (Coin | undefined)[] {
  const fundings = [...(data.formerFundings ?? []), data].map(({ funding }) => funding);
  return fundings.map((funding) => funding && ledger.coin(funding.txid, funding.outputIndex));
}

/** Each splice spends the funding before it, and one node alone pays for it. `line` has the outputs of the fundings. */
export function spliceFaults({ opener, accepter }: MeshChannel, line: readonly (Coin | undefined)[]): string[] {
  const { formerFundings = [], fundingSatoshis } = opener.snapshot.data;
  return formerFundings.flatMap((former, place) => {
    const [spent, made] = [line[place], line[place + 1]];
    const name = `splice ${place + 1} of ${endName(opener)}`;
    if (made === undefined || spent?.spentBy !== made.madeBy) return [`no block has ${name} on the funding before it`];
    const { inputs, outputs } = made.madeBy;
    const feeSat = sumOf(inputs.map(({ amountSat }) => amountSat)) - sumOf(outputs.map(({ amountSat }) => amountSat));
    const [payer, other] = former.localFeeSat > 0n ? [opener, accepter] : [accepter, opener];
    const [paid, idle] = [payer, other].map(({ snapshot }) => snapshot.data.formerFundings?.[place]);
    const isSound =
      made.amountSat === (formerFundings[place + 1]?.fundingSatoshis ?? fundingSatoshis) &&
      paid?.localContributionSat === made.amountSat - spent.amountSat &&
      paid.localFeeSat === feeSat &&
      idle?.localContributionSat === 0n &&
      idle.localFeeSat === 0n &&
      inputs.every((coin) => coin === spent || coin.owner === payer.node);
    return isSound ? [] : [`${name} moves other money than ${payer.node.name} has asked for`];
  });
}
