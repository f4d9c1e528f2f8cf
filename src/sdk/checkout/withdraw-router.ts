/** Answers the wallet that holds a withdraw link (LUD-03). It stores nothing: the node counts the uses. */
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import type { Methods } from '../client/client-methods.ts';
import type { Answer } from '../paywall/admission/answer.ts';
import { ChallengeRate } from '../paywall/admission/challenge-rate.ts';
import { jsonAnswer, refusal, TOO_OFTEN } from './lnurl-answers.ts';
import type { PublicRequest, Router } from './public-routes.ts';

/** A crowd that scans one link may share one IP address, and each wallet makes two requests. */
const REQUESTS_PER_MINUTE = { perClient: 600, inAll: 6_000 };
const NODE_TIMEOUT_MS = 10_000;

/** Serves `<prefix>/<secret>`. `onProblem` hears why the node does not answer, once for each new reason. */
export function withdrawRouter(
  node: Pick<Methods, 'withdrawlinkterms' | 'paywithdrawlink'>,
  prefix: string,
  onProblem: (error: Error) => void,
  clock: Clock = systemClock,
): Router {
  const rate = new ChallengeRate(clock, REQUESTS_PER_MINUTE);
  let lastProblem: string | undefined;

  async function withdrawRequest(secret: string): Promise<Answer> {
    const { url, description, minMsat, maxMsat } = await node.withdrawlinkterms(
      { secret },
      AbortSignal.timeout(NODE_TIMEOUT_MS),
    );
    return jsonAnswer(200, {
      tag: 'withdrawRequest',
      callback: `${url}/callback`,
      k1: secret,
      defaultDescription: description,
      minWithdrawable: Number(minMsat),
      maxWithdrawable: Number(maxMsat),
    });
  }

  /** `k1` is not checked, since it only repeats the secret in the path. */
  async function callback(secret: string, { query }: PublicRequest): Promise<Answer> {
    const [invoice = '', another] = query.getAll('pr');
    if (invoice === '' || another !== undefined) return refusal(400, 'Expected one invoice, in the parameter pr.');
    await node.paywithdrawlink({ secret, invoice }, AbortSignal.timeout(NODE_TIMEOUT_MS));
    lastProblem = undefined;
    return jsonAnswer(200, { status: 'OK' });
  }

  function failed(error: Error & { readonly code?: unknown }): Answer {
    // LUD-01 gives the status no meaning, but some wallets show the reason only with status 200.
    if (error.code === 'withdraw_link_refused' || error.code === 'withdraw_link_unknown')
      return refusal(200, error.message);
    if (error.code === 'invalid_request') return refusal(400, 'The invoice is too long.');
    if (error.message !== lastProblem) onProblem(error);
    lastProblem = error.message;
    return refusal(503, "The issuer's node does not answer now. If no payment arrives, try again later.");
  }

  return (request) => {
    if (!request.path.startsWith(`${prefix}/`)) return undefined;
    const [, secret, isCallback] = /^\/([\da-f]{32})(\/callback)?$/i.exec(request.path.slice(prefix.length)) ?? [];
    if (secret === undefined) return refusal(404, 'This link is cut off or mistyped.');
    if (!rate.admits(request.address, undefined)) return TOO_OFTEN;
    return (isCallback ? callback(secret, request) : withdrawRequest(secret)).catch(failed);
  };
}
