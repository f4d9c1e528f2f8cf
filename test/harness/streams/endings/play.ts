import { Transaction } from 'bitcoinjs-lib';
import { parsePurse, type PurseContent } from '../../../../protocols/stream/purse.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { COIN_SAT } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { StreamMargins } from '../../../../src/lightning/streams/margins.ts';
import { CAPACITY_SAT, offerOf, signatureOf, StreamPair } from '../stream-pair.ts';
import { Miner, type Reorgs } from './miner.ts';
import { Stage, type Crash, type Side } from './stage.ts';
import { FEERATE_PER_KW, FEES_SAT } from './transactions.ts';

/** The depth is that of the main chain. The times are shorter, but a closing still begins before fees rise by haste. */
export const MARGINS = { confirmations: 3, leastBlocks: 30, serviceEndsBlocks: 26, closingBlocks: 24 };
const LIFE_BLOCKS = 40;

export interface PlayOptions {
  readonly reorgs: Reorgs;
  readonly crash?: Crash;
}

/** Has the moves of which endings are made. The test stands for the paying program and for the paywall. */
export class Play {
  readonly stage: Stage;
  readonly miner: Miner;
  readonly purse: PurseContent;

  private constructor(stage: Stage, miner: Miner, purse: PurseContent) {
    this.stage = stage;
    this.miner = miner;
    this.purse = purse;
  }

  /** Begins with a funding that waits for a block, and that the payee knows of. */
  static async begin({ reorgs, crash }: PlayOptions, margins: Partial<StreamMargins> = {}): Promise<Play> {
    const pair = await StreamPair.create('ending', { ...MARGINS, ...margins });
    await pair.mesh.chain.setFees({ estimate: FEERATE_PER_KW });
    const request = { ...(await pair.request(CAPACITY_SAT, LIFE_BLOCKS)), feeratePerKw: FEERATE_PER_KW };
    const stage = new Stage(pair, crash);
    const purse = parsePurse((await stage.ask('payer', 'fundstream', request)).purse);
    await stage.ask('payee', 'acceptstream', offerOf(purse, 0n));
    return new Play(stage, new Miner(stage, reorgs), purse);
  }

  /** Confirms the funding, and pays. */
  async open(paidMsat: Msat): Promise<void> {
    await this.miner.mine(MARGINS.confirmations);
    await this.report(paidMsat);
  }

  /** Tells the payee's node a signed total. `close` is the payer's wish to close at it. */
  async report(totalMsat: Msat, close = false): Promise<void> {
    const report = { channel: this.purse.channel, totalMsat, signature: signatureOf(this.purse, totalMsat), close };
    await this.stage.ask('payee', 'reportstreams', { streams: [report] });
  }

  async close(): Promise<void> {
    await this.stage.ask('payee', 'closestream', { channel: this.purse.channel });
  }

  /** Mines until so many blocks are left before the expiry. */
  async expire(leftBlocks = 0): Promise<void> {
    await this.miner.mineTo(this.purse.expiryHeight - leftBlocks);
  }

  /** Returns a function that starts the node with the database that it has now. */
  copyDatabase(side: Side): () => Promise<void> {
    const node = this.stage.pair[side];
    const copy = node.copyDatabase();
    return () => {
      this.stage.leave(side);
      node.database = copy;
      return this.stage.comeBack(side);
    };
  }

  /** Stops the payer. It comes back with nothing but its seed and its channel backup. */
  losePayersData(): void {
    const { payer } = this.stage.pair;
    this.stage.leave('payer');
    payer.recovery = { backup: payer.backup ?? '' };
    payer.loseData();
  }

  /** Has a miner replace the funding by a transaction that gives its coin back to the payer. */
  async spendOtherwise(): Promise<void> {
    const { payer, mesh } = this.stage.pair;
    const [stream] = payer.node.streams.all();
    if (stream?.role !== 'payer' || stream.funding === undefined) throw new Error('the payer has no funding');
    const { ins, outs } = Transaction.fromBuffer(stream.funding.transaction);
    const change = outs.find(({ value }) => value !== CAPACITY_SAT)!;
    const rival = new Transaction();
    rival.addInput(ins[0]!.hash, ins[0]!.index);
    rival.addOutput(change.script, COIN_SAT - FEES_SAT.rival);
    payer.node.wallet.signInputs(rival);
    if (stream.confirmedHeight === undefined) mesh.chain.mineOnly([rival]);
    else mesh.chain.reorg(mesh.chain.height - stream.confirmedHeight + 1, [rival]);
    await this.stage.rest();
  }
}
