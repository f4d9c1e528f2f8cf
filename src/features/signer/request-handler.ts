import { channelKeys, isOrdered, standings } from '../../../protocols/signer/messages.ts';
import type { Answer, Request, RequestOf } from '../../../protocols/signer/messages.ts';
import { encode } from '../../../protocols/wire/codec.ts';
import { MAX_COMMITMENT_NUMBER } from '../../../protocols/wire/types.ts';
import { BroadcastRejectedError, paysTooLittle } from '../../bitcoin/chain/errors.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import { TurnDiscardedError, type Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { Funding } from '../../lightning/chain/funding.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import { close } from './closing.ts';
import { preimage, revoke, revoked, sign, signedAgain } from './commitments.ts';
import { NOTHING, type SignerContext } from './context.ts';
import { open, ready } from './opening.ts';
import { reportOf } from './report.ts';
import { Refusal } from './rules.ts';
import { spend } from './spending.ts';

interface Parts {
  readonly dispatcher: Dispatcher;
  readonly alarms: Alarms;
  readonly logger: Logger;
  readonly funding: Funding;
  readonly tasks: Tasks;
  /** Called after a turn that has opened a channel. */
  readonly onOpen: () => void;
}

/** A refusal stays an alarm for this long. The node cannot clear it. */
const REFUSAL_ALARM_MS = 24 * 60 * 60_000;

/** Runs each request in a turn, and turns a `Refusal` into an answer and an alarm. */
export class RequestHandler {
  readonly #context: SignerContext;
  readonly #parts: Parts;

  constructor(context: SignerContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  async answer(requests: readonly Request[], isOwner: boolean): Promise<Answer[]> {
    const answers: Answer[] = [];
    const refused = new Set<number>();
    for (const group of groupsOf(requests)) {
      const work = (turn: Turn): Answer[] => {
        this.#context.driver.turn = turn;
        return group.map((request) => this.#answer(request, refused, isOwner));
      };
      try {
        answers.push(...(await this.#parts.dispatcher.inTurn(work)));
      } catch (error) {
        if (!(error instanceof TurnDiscardedError)) throw error;
        answers.push(...group.map((request) => this.#refuse(request, new Refusal('channel_state', error.message))));
        for (const request of group) if ('channelIndex' in request) refused.add(request.channelIndex);
        // A block may have shared the turn. Let its next attempt run alone.
        await this.#parts.tasks.sleep(1_000);
      }
    }
    return answers;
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
      return this.#refuse(request, error);
    }
  }

  #perform(request: Request, isOwner: boolean): Uint8Array {
    const context = this.#context;
    const { driver, channels } = context;
    switch (request.type) {
      case 'channels':
        return encode(
          standings,
          [...channels.all()].map(({ data }) => data),
        );
      case 'keys':
        return this.#keys(request);
      case 'open':
        driver.turn.afterCommit(() => this.#parts.onOpen());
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
        if (!isOwner) throw new Refusal('owner_only', 'only the owner may ask for the report');
        return reportOf(context, this.#parts.alarms.list());
    }
  }

  #keys({ channelIndex, firstPoint, numPoints }: RequestOf<'keys'>): Uint8Array {
    if (firstPoint + numPoints > MAX_COMMITMENT_NUMBER) throw new Refusal('malformed', 'no commitment has this number');
    const keys = this.#context.channels.get(channelIndex)?.keys.channel ?? this.#context.keys.channel(channelIndex);
    const points = Array.from({ length: numPoints }, (_, offset) => keys.perCommitmentPoint(firstPoint + offset));
    return encode(channelKeys, { publicKeys: keys.publicKeys, points });
  }

  #spend(request: RequestOf<'spend'>): void {
    const transaction = spend(this.#context, request);
    if (transaction === undefined) return;
    const txid = transaction.getId();
    const failed = (error: unknown): void => {
      this.#parts.logger.warn({ txid }, `could not broadcast a payment of the wallet: ${String(error)}`);
      // The node has no copy of the signed transaction, so one that no mempool will ever accept can be forgotten.
      const isInvalid = error instanceof BroadcastRejectedError && !paysTooLittle(error.reason);
      const { wallet } = this.#context;
      if (isInvalid && !error.reason.includes('non-final') && !this.#parts.tasks.isStopped && wallet.expects(txid))
        wallet.abandonTransaction(txid);
    };
    const kept = (err: unknown): void => this.#parts.logger.error({ err, txid }, 'could not forget a rejected payment');
    this.#context.driver.turn.afterCommit(
      () => void this.#parts.funding.broadcast(transaction).catch(failed).catch(kept),
    );
  }

  #refuse(request: Request, { rule, message: reason }: Refusal): Answer {
    const channel = 'channelIndex' in request ? this.#context.channels.get(request.channelIndex) : undefined;
    const where = channel === undefined ? '' : ` in channel ${nameOf(channel)}`;
    const message = `refused the node's request \`${request.type}\`${where} by the rule ${rule}: ${reason}`;
    // An honest node's last request can cross the signer's own force close.
    this.#parts.alarms.raise('signer_refused', rule, { message, isMild: rule === 'channel_closed' });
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
