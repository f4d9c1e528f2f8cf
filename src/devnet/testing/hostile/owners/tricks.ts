/** Makes a whole node fail as machines do, or cheat. A cheater runs the node's own code, and is steered from outside. */
import type { Transaction } from 'bitcoinjs-lib';
import { matchesState } from 'xstate';
import type { ChannelStateValue } from '../../../../../machines/channel/channel.ts';
import { localCommitment } from '../../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../../machines/channel/context.ts';
import { attemptWithTxid, isDualFundingPending } from '../../../../../machines/channel/splice/attempts.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { minOf, sumOf, toMsat, type Msat } from '../../../../../protocols/units.ts';
import { feeOf } from '../../../../bitcoin/sweep/fee-policy.ts';
import { REPLACEABLE, unsignedTransaction } from '../../../../bitcoin/wallet/transaction-builder.ts';
import { signedCommitment } from '../../../../lightning/channels/channel-wire.ts';
import { isOfFunding, OF_CHANNEL } from '../../simulated/conduct.ts';
import { firstInputOf } from '../blocks.ts';
import type { Action } from '../moves.ts';
import { PURSE_OUTPUT, restOf } from '../purse.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';

const DOUBLE_SPEND_FEE_SAT = 1_000n;
const CHILD_WEIGHT = 490;
/** A payee goes on chain 18 blocks before its HTLC expires, and the HTLC upstream expires 80 blocks after that. */
const LATE_BLOCKS = 102;
/** These messages move money too, beside those of a funded channel. */
const OPENING = /^(open_channel|accept_channel|funding_created|tx_complete|lsps|stream_)/;

type Funding = `${'hide' | 'spend' | 'abort' | 'release'}Funding`;
type TrickDeed = Action<Funding | 'outage' | 'fallSilent' | 'resume' | 'bribe' | 'attach' | 'publishRevoked' | 'skim'>;

/** A cheater has signed this commitment of its own while it was the latest. */
interface Kept {
  readonly channelIndex: number;
  readonly number: number;
  readonly balanceMsat: Msat;
  readonly transaction: Transaction;
}

const isBuilding = ({ funding = 'single' }: ChannelStateValue): boolean =>
  matchesState('negotiating', funding) || matchesState('signing', funding);

export class Tricks {
  readonly owner: Owner;
  /** The machine has failed, and is back after so many minutes. */
  downMinutes = 0;
  readonly #world: World;
  readonly #kept: Kept[] = [];
  /** The node has broadcast these at some height, and no miner has been paid for them yet. */
  readonly #broadcast = new Map<string, { readonly transaction: Transaction; readonly height: number }>();
  /** The node's transactions that pay a channel's funding or a stream channel from its wallet. */
  readonly #fundingTransactions: Transaction[] = [];
  #outage: { message: number; readonly minutes: number } | undefined;
  #silentAt: string | undefined;
  #abortsAt: string | undefined;
  #isSilent = false;
  #bribes = false;
  #hidesFundings = false;

  constructor(owner: Owner, world: World) {
    this.owner = owner;
    this.#world = world;
    owner.self.loses = (type) => this.#loses(type);
    if (!owner.member.isHonest) owner.self.keepsBack = (transaction) => this.#keepsBack(transaction);
  }

  do(move: TrickDeed): void {
    switch (move.kind) {
      case 'outage':
        return void (this.#outage = { message: move.message, minutes: move.minutes });
      case 'fallSilent':
        return void (this.#silentAt = move.at);
      case 'resume':
        return this.#resume();
      case 'bribe':
        return void (this.#bribes = true);
      case 'hideFunding':
        return void (this.#hidesFundings = true);
      case 'spendFunding':
        return this.#spendFunding();
      case 'abortFunding':
        return void (this.#abortsAt = move.at);
      case 'releaseFunding':
        return this.#releaseFunding();
      case 'publishRevoked':
        return this.#publishRevoked();
      case 'attach':
        return this.#world.repeat(move, () => this.#attach(move));
      case 'skim':
        return this.#skim(toMsat(BigInt(move.sat)));
    }
  }

  spare(): void {
    this.#outage = undefined;
    this.owner.self.spare();
  }

  /** Must be called after each move. A cheater keeps its commitments, since its signer refuses to sign a revoked one. */
  keepCommitments(): void {
    if (this.owner.member.isHonest) return;
    for (const { data, htlcs, keys, index: channelIndex, lifecycle } of this.owner.node.channels.all()) {
      const { localCommitmentNumber: number, localSignatures, toLocalMsat: balanceMsat } = data;
      const isKept = this.#kept.some((each) => each.channelIndex === channelIndex && each.number === number);
      if (isKept || lifecycle !== 'normal' || localSignatures === undefined) continue;
      const request = localCommitment(
        negotiated(data),
        htlcs,
        (each) => keys.channel.perCommitmentPoint(each),
        'latest',
      );
      const transaction = signedCommitment(request, localSignatures.signature, keys, request.commitmentNumber);
      this.#kept.push({ channelIndex, number, balanceMsat, transaction });
    }
  }

  /**
   * Must be called before each block. A miner that is bribed takes the node's transactions whatever they pay. Every
   * cheater bribes one when all HTLCs upstream have expired, and only then for an unconfirmed funding transaction.
   */
  beforeBlock(): void {
    const { blocks, note } = this.#world;
    const made = [...this.#broadcast.values()];
    this.#bribes ||= made.some((each) => blocks.height >= each.height + LATE_BLOCKS);
    for (const { transaction, height } of this.#bribes ? made : []) {
      const isCommitment = isOfFunding(transaction.ins[0]?.witness ?? []);
      const funding = isCommitment && blocks.height >= height + LATE_BLOCKS && blocks.parentOf(transaction);
      if (funding) blocks.favourIfValid(funding);
      if (blocks.favourIfValid(transaction)) note('bribe');
      if (!isCommitment || blocks.spender(firstInputOf(transaction))) this.#broadcast.delete(transaction.getId());
    }
  }

  #loses(type: string): boolean {
    const { mesh, note } = this.#world;
    const outage = this.#outage;
    if (outage !== undefined && (OF_CHANNEL.test(type) || OPENING.test(type)) && (outage.message -= 1) === 0) {
      [this.#outage, this.downMinutes] = [undefined, outage.minutes];
      this.#tell(`fails in place of sending ${type}, for ${outage.minutes} minutes`);
      mesh.clock.setTimer(0, () => this.owner.self.crash());
      note('outage');
    }
    if (type === this.#silentAt && !this.#isSilent) {
      this.#isSilent = true;
      this.#tell(`withholds its ${type}, and stops responding`);
      note('fallSilent');
    }
    return this.#isSilent || this.downMinutes > 0 || (type === this.#abortsAt && this.#abortFunding(type));
  }

  #abortFunding(type: string): boolean {
    const { channels, dispatcher } = this.owner.node;
    const channel = [...channels.all()].findLast(({ data, value }) => isDualFundingPending(data) && isBuilding(value));
    if (channel === undefined) return false;
    this.#abortsAt = undefined;
    const event = { type: 'abortSplice', reason: 'it has seen enough' } as const;
    dispatcher.submit({ to: 'channel', channelIndex: channel.index, event });
    this.#tell(`aborts in place of its ${type}`);
    this.#world.note('abortFunding');
    return true;
  }

  /** Gives descendants to each transaction in the mempool that pays the node. The first one moves that output to the purse. */
  #attach({ count, ...weight }: Action<'attach'>): void {
    const { blocks, purse, note } = this.#world;
    const { wallet } = this.owner.node;
    for (const parent of blocks.mempool) {
      const outputIndex = parent.outs.findIndex(({ script }) => wallet.owns(script));
      if (outputIndex < 0 || blocks.waiting({ txid: parent.getHash(), outputIndex }) !== undefined) continue;
      if (!wallet.expects(parent.getId())) wallet.recordTransaction(parent);
      const { feeratePerKw = 0 } = purse.termsOf({ percent: weight.percent });
      const amountSat = (parent.outs[outputIndex]?.value ?? 0n) - feeOf(CHILD_WEIGHT, feeratePerKw);
      if (amountSat < DOUBLE_SPEND_FEE_SAT) continue;
      const input = { txid: parent.getId(), outputIndex, sequence: REPLACEABLE };
      const child = unsignedTransaction([input], [{ script: PURSE_OUTPUT, amountSat }], 0);
      wallet.signInputs(child);
      if (!blocks.offer(child)) continue;
      this.#tell(`attaches ${1 + purse.descend(restOf(child), count - 1, weight)} descendants to ${input.txid}`);
      note('attach');
    }
  }

  #releaseFunding(): void {
    const funding = this.#fundingTransactions.find((each) => this.#world.blocks.favourIfValid(each));
    if (funding === undefined) return;
    this.#tell(`gives its funding transaction ${funding.getId()} to a miner`);
    this.#world.note('releaseFunding');
  }

  #resume(): void {
    const { mesh, owners, note } = this.#world;
    this.#silentAt = undefined;
    if (!this.#isSilent) return;
    this.#isSilent = false;
    for (const { self } of owners.filter((each) => each !== this.owner)) {
      mesh.cut(self, this.owner.self);
      mesh.heal(self, this.owner.self);
    }
    note('resume');
  }

  #keepsBack(transaction: Transaction): boolean {
    const { wallet, channels } = this.owner.node;
    const isFromWallet = wallet.utxosSpentBy(transaction).every((coin) => coin !== undefined);
    const isFunding =
      (isFromWallet && transaction.outs.some(({ script }) => script.length === PURSE_OUTPUT.length)) ||
      [...channels.all()].some(
        ({ data }) => isDualFundingPending(data) && attemptWithTxid(data, transaction.getHash()),
      );
    const isNew = this.#fundingTransactions.at(-1)?.getId() !== transaction.getId();
    if (isFunding && isNew) this.#fundingTransactions.push(transaction);
    if (!isFunding && !this.#broadcast.has(transaction.getId()))
      this.#broadcast.set(transaction.getId(), { transaction, height: this.#world.blocks.height });
    if (isFunding && isNew && this.#hidesFundings) this.#world.note('hideFunding');
    return isFunding && this.#hidesFundings;
  }

  /** Has a miner double-spend the node's inputs of its last funding transaction, if that is still unconfirmed. */
  #spendFunding(): void {
    const { blocks, note } = this.#world;
    const { wallet } = this.owner.node;
    const funding = this.#fundingTransactions.at(-1);
    if (funding === undefined || blocks.find(funding.getId()) !== undefined) return;
    const coins = wallet.utxosSpentBy(funding);
    const inputs = funding.ins.flatMap(({ hash, index }, place) =>
      coins[place] ? { txid: displayTxid(hash), outputIndex: index, sequence: REPLACEABLE } : [],
    );
    if (inputs.length === 0) return;
    const ownSat = sumOf(coins.map((coin) => coin?.amountSat ?? 0n));
    const amountSat = minOf(ownSat, sumOf(funding.outs.map(({ value }) => value))) - DOUBLE_SPEND_FEE_SAT;
    const transaction = unsignedTransaction(inputs, [{ script: wallet.newAddress().script, amountSat }], 0);
    wallet.signInputs(transaction);
    if (!blocks.favourIfValid(transaction)) return;
    this.#tell(`double-spends its funding transaction ${funding.getId()}`);
    note('spendFunding');
  }

  #publishRevoked(): void {
    const { blocks, note } = this.#world;
    const { channels } = this.owner.node;
    const revoked = this.#kept
      .filter(({ channelIndex, number }) => number < (channels.get(channelIndex)?.data.localCommitmentNumber ?? 0))
      .toSorted((a, b) => Number(b.balanceMsat - a.balanceMsat));
    const published = revoked.find(({ transaction }) => blocks.favourIfValid(transaction));
    if (published === undefined) return;
    this.#tell(`gives its revoked commitment ${published.number} to a miner`);
    note('publishRevoked');
  }

  /** Keeps so much more of each HTLC from which the node deducts the price of a channel. */
  #skim(moreMsat: Msat): void {
    const { channels } = this.owner.node;
    const handle = channels.handle.bind(channels);
    channels.handle = (addressed, turn) => {
      const { event } = addressed;
      if (event.type !== 'addHtlc' || event.extraFeeMsat === undefined || event.amountMsat <= moreMsat)
        return handle(addressed, turn);
      this.#world.note('skim');
      const less = { amountMsat: event.amountMsat - moreMsat, extraFeeMsat: event.extraFeeMsat + moreMsat };
      handle({ ...addressed, event: { ...event, ...less } }, turn);
    };
  }

  #tell(what: string): void {
    this.#world.mesh.trace(() => `${this.owner.name} ${what}`);
  }
}
