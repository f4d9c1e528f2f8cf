/** Tells the story of a life by its blocks: who did what, what the blocks asked and held, and what the victim has left. */
import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../../protocols/hex.ts';
import { perVbyte } from '../../../common/feerates.ts';
import type { Mesh } from '../simulated/mesh.ts';
import { keyOf, type Mined } from './blocks.ts';
import { channelsOf, VICTIM } from './layouts.ts';
import { isPossible, membersIn, type Sequence } from './sequence.ts';
import type { Tactics } from './tactics.ts';
import { ROWS } from './verdict/rows.ts';
import type { Verdict } from './verdict/verdict.ts';

/** These lines of the mesh's story are many, and say little. */
const ROUTINE =
  /^\w+ (debug:|warn: the chain backend rejected a transaction|sends (?!error|warning|update_)|sends (error|warning)( to \w+)?$|starts its process 1$)/;
const BLOCK = /^block ([0-9]+)$/;
/** A block without transactions is told if it asks this much more or less than the last one that was. */
const NOTABLE_CHANGE = 1.5;

export class Chronicle {
  readonly #mesh: Mesh;
  readonly #tactics: readonly Tactics[];
  #block = 0;
  #toldPerKw = 0;

  constructor(mesh: Mesh, tactics: readonly Tactics[]) {
    this.#mesh = mesh;
    this.#tactics = tactics;
  }

  begin(sequence: Sequence): void {
    const { layout, dishonest, coinsSat, smallCoins, isChangeUnconfirmed, climate } = sequence;
    const nature = (isHonest: boolean): string => (isHonest ? 'honest' : 'dishonest');
    for (const { name, capacitySat, isOpener } of channelsOf(layout)) {
      const isZeroFee = this.#tactics.some(({ peer }) => peer.name === name && peer.commitments[0]?.isZeroFee);
      const channel = `${isZeroFee ? 'zero-fee ' : ''}channel of ${capacitySat} sat`;
      this.#tell(
        `${name} is ${nature(!dishonest.includes(name))}, in a ${channel} that ${isOpener ? name : VICTIM} opened`,
      );
    }
    for (const { name, isHonest, coinsSat: moreSat, ...settings } of membersIn(sequence)) {
      const all = name === VICTIM ? [...coinsSat, ...moreSat] : moreSat;
      const coins = all.length === 0 ? 'no UTXO' : `UTXOs of ${all.join(', ')} sat`;
      const features = Object.entries(settings).map(([key, value]) =>
        value ? `, ${key} ${JSON.stringify(value)}` : '',
      );
      this.#tell(`${name} is ${nature(isHonest)}, with ${coins}${features.join('')}`);
    }
    if (sequence.hasHook === true) this.#tell(`${VICTIM} has a dishonest hook`);
    if (smallCoins) this.#tell(`${VICTIM} also has ${smallCoins.count} UTXOs of ${smallCoins.sat} sat`);
    if (isChangeUnconfirmed) this.#tell(`${VICTIM} withdraws a little at the lowest feerate`);
    this.#tell(`the usual feerate is ${perVbyte(climate.usualPerKw)}; block 0 is height ${this.#mesh.chain.height}`);
    for (const [index, move] of sequence.moves.entries())
      if (!isPossible(sequence, move)) this.#tell(`step ${index + 1} is skipped: its party cannot ${move.kind} here`);
  }

  block(askedPerKw: number | undefined, floorPerKw: number, mined: readonly Mined[]): void {
    this.#tell(`block ${(this.#block += 1)}`);
    const change = (askedPerKw ?? this.#toldPerKw) / this.#toldPerKw;
    if (askedPerKw !== undefined && (change > NOTABLE_CHANGE || change < 1 / NOTABLE_CHANGE)) {
      this.#toldPerKw = askedPerKw;
      const floor = floorPerKw > 0 ? `, and the mempool ${perVbyte(floorPerKw)}` : '';
      this.#tell(`confirmation costs ${perVbyte(askedPerKw)}${floor}`);
    }
    for (const each of mined) {
      // The neighbours identify the transaction later, and by then a reorg may have removed its inputs.
      const fee = `, for a fee of ${this.#mesh.chain.feeSat(each.transaction)} sat`;
      this.#mesh.trace(() => `${each.txid.slice(0, 8)} is confirmed: ${this.#describe(each, fee)}`);
    }
  }

  end(name: string, { losses, summary }: Verdict): void {
    for (const { amountSat, what, row } of losses)
      this.#tell(`${name} loses ${amountSat} sat ${what} (losses.md: ${row ? ROWS[row] : 'no row allows it'})`);
    this.#tell(summary);
  }

  /** Returns the story. A line that only repeats the one before it is left out. */
  text(): string {
    let block = '0';
    let last = '';
    const parties = [...this.#tactics.map(({ peer }) => peer), ...this.#mesh.nodes];
    const named = (story: string, peer: (typeof parties)[number]): string =>
      story.replaceAll(peer.nodeId, peer.name).replaceAll(` to ${peer.nodeId.slice(0, 6)}`, ` to ${peer.name}`);
    const lines = parties.reduce(named, this.#mesh.story()).split('\n');
    return lines
      .flatMap((timed) => {
        const line = timed.replace(/^[0-9.]+s /, '');
        block = BLOCK.exec(line)?.[1] ?? block;
        if (BLOCK.test(line) || ROUTINE.test(line) || line === last || line.startsWith(' ')) return [];
        last = line;
        return [`block ${block.padStart(3)}  ${line.replaceAll(/\b([0-9a-f]{8})[0-9a-f]{56,58}\b/g, '$1').trimEnd()}`];
      })
      .join('\n');
  }

  #describe({ txid, transaction, spends }: Mined, fee: string): string {
    for (const { peer, closing } of this.#tactics) {
      const splice = peer.splices.get(txid);
      if (splice !== undefined)
        return `a splice that adds ${splice.contribution.amountSat} sat of ${peer.name} and ${splice.remoteContributionSat} sat of ${VICTIM}`;
      if (closing?.mined.txid !== txid) continue;
      const { commitment, isRevoked } = closing;
      const whose = commitment.isVictims ? `${VICTIM}'s commitment with ${peer.name}` : `${peer.name}'s commitment`;
      return `${whose}, number ${commitment.number}${isRevoked ? ', revoked' : ''}, with ${commitment.built.htlcs.length} HTLC outputs`;
    }
    const taken = this.#tactics.flatMap(({ peer, closing }) => {
      const outputs = closing?.commitment.built.outputs ?? [];
      const spent = outputs.filter((output) => closing && spends.includes(keyOf(closing.commitment.outpoint(output))));
      return spent.map(({ kind, amountSat }) => `${kind} of ${amountSat} sat (${peer.name})`);
    });
    const who = this.#mesh.nodes.find(({ broadcasts }) => broadcasts.has(txid))?.name ?? 'a neighbour';
    const what = taken.length > 0 ? taken.slice(0, 4).join(', ') : inputsOf(transaction);
    return `${who} spends ${what}${taken.length > 4 ? ' and more' : ''}${fee}`;
  }

  #tell(line: string): void {
    this.#mesh.trace(() => line);
  }
}

const inputsOf = ({ ins }: Transaction): string =>
  ins.map(({ hash, index }) => `${displayTxid(hash).slice(0, 8)}:${index}`).join(', ');
