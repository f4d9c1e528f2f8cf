import type { Transaction } from 'bitcoinjs-lib';
import { encodeJson } from '../../../protocols/json.ts';
import { channelKeys, isOrdered, standings } from '../../../protocols/signer/messages.ts';
import type { Answer, Request, RequestOf } from '../../../protocols/signer/messages.ts';
import { encode } from '../../../protocols/wire/codec.ts';
import { MAX_COMMITMENT_NUMBER } from '../../../protocols/wire/types.ts';
import { BroadcastRejectedError, paysTooLittle } from '../../bitcoin/chain/errors.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { formatMsat } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import { TurnDiscardedError, type Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { Funding } from '../../lightning/chain/funding.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import { close } from './closing.ts';
import { preimage, revoke, revoked, sign, signedAgain } from './commitments.ts';
import { NOTHING, type SignerContext } from './context.ts';
import type { Holdings } from './holdings.ts';
import { lockOut } from './lockout.ts';
import { open, ready } from './opening.ts';
import { reportOf, subjectOf } from './report.ts';
import { Refusal } from './rules.ts';
import { spend } from './spending.ts';

interface Parts {
  readonly dispatcher: Dispatcher;
  readonly alarms: Alarms;
  readonly logger: Logger;
  readonly funding: Funding;
  readonly holdings: Holdings;
  readonly tasks: Tasks;
  /** Called after a turn that has changed the signer's status. */
  readonly onChange: () => void;
}

/** A refusal stays an alarm for this long. The node cannot clear it. */
const REFUSAL_ALARM_MS = 24 * 60 * 60_000;

const OF_OWNER: readonly Request['type'][] = ['report', 'lockOut', 'approve', 'log'];
/** An honest node meets these refusals too: its request can cross a force close, or a block. */
const MILD: readonly Refusal['rule'][] = ['channel_closed', 'signer_behind', 'locked_out'];

/** Discards a turn. It must be no `RunnelError`, after which the dispatcher would commit. */
class UnchargedLoss extends Error {}

/** Runs each batch in a turn, and turns a `Refusal` into an answer, an alarm and an entry of the log. */
export class RequestHandler {
  readonly #context: SignerContext;
  readonly #parts: Parts;
  /** The wallet's transactions that the present turn has signed. */
  #signed: Transaction[] = [];

  constructor(context: SignerContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  async answer(requests: readonly Request[], isOwner: boolean): Promise<Answer[]> {
    const answers: Answer[] = [];
    const refused = new Set<number>();
    for (const group of groupsOf(requests)) {
      try {
        answers.push(...(await this.#parts.dispatcher.inTurn((turn) => this.#run(group, turn, refused, isOwner))));
      } catch (error) {
        if (!(error instanceof TurnDiscardedError)) throw error;
        const { cause } = error;
        const isLoss = cause instanceof UnchargedLoss;
        const refusal = isLoss ? new Refusal('holdings', cause.message) : new Refusal('channel_state', error.message);
        const failed = isLoss ? requests.slice(answers.length) : group;
        answers.push(...failed.map((request) => this.#refuse(request, refusal)));
        for (const request of group) if ('channelIndex' in request) refused.add(request.channelIndex);
        // A block may have shared the turn. Let its next attempt run alone.
        await this.#parts.tasks.sleep(1_000);
        // Any turn stores the refusals in the log.
        this.#parts.dispatcher.run(() => {});
        if (isLoss) break;
      }
    }
    return answers;
  }

  #run(group: readonly Request[], turn: Turn, refused: Set<number>, isOwner: boolean): Answer[] {
    this.#context.driver.turn = turn;
    this.#signed = [];
    const unchargedMsat = this.#parts.holdings.watch(group);
    const answers = group.map((request) => this.#answer(request, refused, isOwner));
    const lostMsat = unchargedMsat(this.#signed);
    if (lostMsat === 0n) return answers;
    throw new UnchargedLoss(`the batch would cost the owner ${formatMsat(lostMsat)} that no limit counts`);
  }

  #answer(request: Request, refused: Set<number>, isOwner: boolean): Answer {
    const channelIndex = 'channelIndex' in request && isOrdered(request) ? request.channelIndex : undefined;
    if (channelIndex !== undefined && refused.has(channelIndex)) return { type: 'skipped' };
    try {
      return { type: 'done', result: this.#perform(request, isOwner) };
    } catch (error) {
      // Any other error leaves the turn half done. The dispatcher would commit it after a `RunnelError`.
      if (!(error instanceof Refusal)) throw new Error(String(error), { cause: error });
      if (channelIndex !== undefined) refused.add(channelIndex);
      return isOwner ? { type: 'refused', rule: error.rule, reason: error.message } : this.#refuse(request, error);
    }
  }

  #perform(request: Request, isOwner: boolean): Uint8Array {
    const context = this.#context;
    const { driver, channels, store } = context;
    if (!isOwner && OF_OWNER.includes(request.type)) throw new Refusal('owner_only', 'only the owner may ask for this');
    if (store.custody !== 'serving' && (!isOwner || request.type === 'approve'))
      throw new Refusal('locked_out', 'the owner has locked the node out');
    switch (request.type) {
      case 'channels':
        return encode(
          standings,
          [...channels.all()].map(({ data }) => data),
        );
      case 'keys':
        return this.#keys(request);
      case 'open':
        driver.turn.afterCommit(() => this.#parts.onChange());
        return open(context, request);
      case 'ready':
        return ready(context, request);
      case 'sign':
        return sign(context, request);
      case 'revoke':
        return revoke(context, request);
      case 'revoked':
        return revoked(context, request);
      case 'preimage':
        return preimage(context, request);
      case 'close':
        return close(context, request);
      case 'forceClose': {
        const channel = channels.get(request.channelIndex);
        if (channel !== undefined) driver.order(channel, { type: 'forceClose' });
        return NOTHING;
      }
      case 'announce': {
        const { channelIndex, shortChannelId } = request;
        return signedAgain(driver.open(channelIndex), { type: 'sendAnnouncementSignatures', shortChannelId });
      }
      case 'spend':
        this.#spend(request);
        return NOTHING;
      case 'report':
        return reportOf(context, this.#parts.alarms.list());
      case 'lockOut':
        driver.turn.afterCommit(() => this.#parts.onChange());
        if (store.custody === 'serving')
          this.#parts.logger.warn('the owner has locked the node out: closing all channels');
        lockOut(context);
        return NOTHING;
      case 'approve': {
        driver.turn.afterCommit(() => this.#parts.onChange());
        store.approvals.put(request);
        const verb = request.amountMsat > 0n ? 'approved' : 'withdrew the approval of';
        store.log.add('owner', `${verb} the ${request.kind} ${subjectOf(context, request)}`, request);
        return NOTHING;
      }
      case 'log':
        return new TextEncoder().encode(encodeJson(store.log.list(request)));
    }
  }

  #keys({ channelIndex, firstPoint, numPoints }: RequestOf<'keys'>): Uint8Array {
    if (firstPoint + numPoints > MAX_COMMITMENT_NUMBER) throw new Refusal('malformed', 'no commitment has this number');
    const keys = this.#context.channels.get(channelIndex)?.keys.channel ?? this.#context.keys.channel(channelIndex);
    const points = Array.from({ length: numPoints }, (_, offset) => keys.perCommitmentPoint(firstPoint + offset));
    return encode(channelKeys, { publicKeys: keys.publicKeys, points });
  }

  #spend(request: RequestOf<'spend'>): void {
    const signed = spend(this.#context, request);
    if (signed === undefined) return;
    const { transaction, refund } = signed;
    this.#signed.push(transaction);
    const txid = transaction.getId();
    const failed = (error: unknown): void => {
      this.#parts.logger.warn({ txid }, `could not broadcast a payment of the wallet: ${String(error)}`);
      // The node has no copy of the signed transaction, so one that no mempool will ever accept can be forgotten.
      const isInvalid = error instanceof BroadcastRejectedError && !paysTooLittle(error.reason);
      const { wallet } = this.#context;
      if (!isInvalid || error.reason.includes('non-final') || this.#parts.tasks.isStopped || !wallet.expects(txid))
        return;
      wallet.abandonTransaction(txid);
      this.#parts.dispatcher.run(refund);
    };
    const kept = (err: unknown): void => this.#parts.logger.error({ err, txid }, 'could not forget a rejected payment');
    this.#context.driver.turn.afterCommit(
      () => void this.#parts.funding.broadcast(transaction).catch(failed).catch(kept),
    );
  }

  #refuse(request: Request, { rule, message: reason }: Refusal): Answer {
    const channel = 'channelIndex' in request ? this.#context.channels.get(request.channelIndex) : undefined;
    const name = channel && nameOf(channel);
    const what = `\`${request.type}\`${name === undefined ? '' : ` in channel ${name}`} by the rule ${rule}: ${reason}`;
    this.#context.store.log.refused(`refused \`${request.type}\` by the rule ${rule}: ${reason}`, name);
    const message = `refused the node's request ${what}`;
    this.#parts.alarms.raise('signer_refused', rule, { message, isMild: MILD.includes(rule) });
    this.#parts.tasks.after(REFUSAL_ALARM_MS, () => this.#parts.alarms.clear('signer_refused', rule), rule);
    return { type: 'refused', rule, reason };
  }
}

/** Splits a batch into turns. A payment from the wallet has its own turn, since the wallet learns of it at the commit. */
function groupsOf(requests: readonly Request[]): Request[][] {
  const groups: Request[][] = [];
  for (const request of requests) {
    const last = groups.at(-1);
    if (last === undefined || request.type === 'spend' || last[0]?.type === 'spend') groups.push([request]);
    else last.push(request);
  }
  return groups;
}
