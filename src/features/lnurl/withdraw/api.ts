/** The API's methods for withdraw links. */
import { bech32 } from '@scure/base';
import { fromString } from 'uint8arrays/from-string';
import { hexOf } from '../../../../protocols/hex.ts';
import { minOf, sumOf, toMsat, toSatCeil, type Msat } from '../../../../protocols/units.ts';
import { defined, seconds } from '../../../api/answers/payments/payment-views.ts';
import { onlyCandidate } from '../../../api/answers/refs/candidates.ts';
import { findHash } from '../../../api/answers/refs/find-hash.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Answers } from '../../../api/method.ts';
import { PaymentWaiters } from '../../../api/payment-waiters.ts';
import { isAllowed, requireRight } from '../../../api/rights.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { Hangup } from '../../../common/hangup.ts';
import { readLnurl } from '../../../common/input/lnurl.ts';
import { isLnurl } from '../../../common/input/payment-code.ts';
import { localChannels } from '../../../lightning/channels/local-channels.ts';
import { checkAmount } from '../../../lightning/payments/receiving/invoice-maker.ts';
import { defaultMaxFeeMsat } from '../../../lightning/payments/sending/fee-limit.ts';
import type { Node } from '../../../node/node.ts';
import type { Input, Output } from '../../all/contract.ts';
import { WITHDRAW_PATH, type withdrawMethods } from './contract.ts';
import { idOfSecret, type LinkTerms, type WithdrawLinks } from './links.ts';
import { minMsatOf, refusal } from './refusals.ts';
import type { WithdrawLink } from './store.ts';

type LinkView = Output<'revokewithdrawlink'>;

/** Whoever finds the link can take the money, so a link that is forgotten must not stay open. */
const DEFAULT_EXPIRY_SECONDS = 86_400;
/** A wallet that was told OK waits for good, so it should hear of a quick failure. Some give up after 5 seconds. */
const ANSWER_MS = 3_000;

export function withdrawApi(
  node: Node,
  links: WithdrawLinks,
  publicUrl: string | undefined,
): Answers<typeof withdrawMethods> {
  const { options } = node;
  const view = (link: WithdrawLink, caller: Token | undefined): LinkView => linkView(node, link, caller);
  return {
    async createwithdrawlink(input, caller) {
      const { uses = 1, expirySeconds = DEFAULT_EXPIRY_SECONDS, label, servedAt, refundOf } = input;
      requireRight(caller, [refundOf === undefined ? 'pay' : 'refund'], `a link that ${refundOf ? 'refunds' : 'pays'}`);
      const { url, path } = servedAt ?? { url: publicUrl, path: WITHDRAW_PATH };
      if (url === undefined) throw noPublicPort();
      const amounts = await amountsOf(node, input, caller);
      const { description = refundOf === undefined ? `Withdrawal from ${new URL(url).host}` : 'Refund' } = input;
      const terms = { baseUrl: url + path, description, uses, expirySeconds, label, tokenId: caller?.id };
      const link = await links.create({ ...terms, ...amounts });
      return {
        ...view(link, caller),
        link: lnurlOf(link),
        ...(isAllowed(caller, ['read']) && outboundWarningOf(node, link)),
      };
    },
    async withdrawlinks({ link, status, since, until, ...page }, caller) {
      const tokenId = isAllowed(caller, ['read']) ? undefined : caller?.id;
      if (link !== undefined) return { total: 1, links: [view(findLink(links, link, tokenId), caller)] };
      const { codes, ...end } = links.store.list(
        defined({ sinceMs: since, untilMs: until, state: status, tokenId, ...page }),
      );
      return defined({ ...end, links: codes.map((each) => view(each, caller)) });
    },
    revokewithdrawlink: async ({ link }, caller) => view(await links.revoke(findLink(links, link, caller?.id)), caller),
    async withdrawlinkterms({ secret }) {
      const { text: url, description, amountMsat } = links.payable(secret);
      return { url, description, minMsat: minMsatOf(amountMsat), maxMsat: amountMsat };
    },
    async paywithdrawlink({ secret, invoice }, _, hangup = new Hangup()) {
      const paymentHash = await links.pay(
        secret,
        invoice
          .trim()
          .toLowerCase()
          .replace(/^lightning:/, ''),
      );
      const look = async () => ({ paymentHash: hexOf(paymentHash), status: links.statusOf(paymentHash) });
      const waiters = new PaymentWaiters(options.events, options.clock);
      try {
        const { status, ...payment } = await waiters.settled({ begin: look, look, timeoutMs: ANSWER_MS, hangup });
        if (status === 'failed') throw refusal('notPaid');
        return { ...payment, status };
      } finally {
        waiters.close();
      }
    },
  };
}

/**
 * The refunds of an invoice, with their fees, never exceed what it received. The wallet is unknown yet, and with it the
 * route, so the whole fee limit is deducted from a refund.
 */
async function amountsOf(
  { payments }: Node,
  input: Input<'createwithdrawlink'>,
  caller: Token | undefined,
): Promise<Pick<LinkTerms, 'amountMsat' | 'maxFeeMsat' | 'refundOf'>> {
  if (input.amountMsat !== undefined) checkAmount(input.amountMsat);
  if (input.refundOf === undefined) {
    const { amountMsat = 0n, maxFeeMsat = defaultMaxFeeMsat(amountMsat) } = input;
    return { amountMsat, maxFeeMsat, refundOf: undefined };
  }
  const refundOf = findHash(payments, 'invoice', input.refundOf, caller?.id);
  const totalMsat = await payments.refundable(refundOf, input.amountMsat, caller?.id);
  const restMsat = totalMsat - (input.maxFeeMsat ?? minOf(defaultMaxFeeMsat(totalMsat), totalMsat / 2n));
  if (restMsat < 1n) throw feeTakesAll(totalMsat);
  const amountMsat = minOf(toMsat(toSatCeil(restMsat)), totalMsat);
  return { amountMsat, maxFeeMsat: totalMsat - amountMsat, refundOf };
}

function outboundWarningOf({ channels }: Node, { uses, amountMsat }: WithdrawLink): { outboundWarning?: string } {
  const [neededMsat, spendableMsat] = [
    BigInt(uses) * amountMsat,
    sumOf(localChannels(channels).map((each) => each.spendableMsat)),
  ];
  if (neededMsat <= spendableMsat) return {};
  return {
    outboundWarning: `the link pays up to ${formatMsat(neededMsat)}, but the node's channels can send only ${formatMsat(spendableMsat)} now`,
  };
}

/** With `tokenId`, only the links of this token count. */
function findLink(links: WithdrawLinks, ref: string, tokenId: number | undefined): WithdrawLink {
  const digits = isLnurl(ref) ? idOfSecret(readLnurl(ref).url.pathname.replace(/.*\//, '').toLowerCase()) : ref;
  const candidates = links.store
    .search(digits)
    .filter((link) => tokenId === undefined || link.tokenId === tokenId)
    .map((link) => ({ id: link.id, label: link.label, value: link }));
  const found = onlyCandidate('withdraw_link', digits, candidates);
  if (found !== undefined) return found;
  const message = `${tokenId === undefined ? 'this node' : 'this token'} has made no such withdraw link`;
  throw new ApiError('notFound', 'withdraw_link_unknown', message, {
    hint: '`runnel withdrawlink list` shows the links',
  });
}

/** LUD-01. */
const lnurlOf = ({ text }: WithdrawLink): string => bech32.encode('lnurl', bech32.toWords(fromString(text)), false);

function linkView({ tokens }: Node, link: WithdrawLink, caller: Token | undefined): LinkView {
  const { id, state, amountMsat, maxFeeMsat, uses, paid, inFlight, problem, description, label, tokenId } = link;
  const isOrphan = state === 'open' && tokenId !== undefined && !tokens.isValid({ id: tokenId });
  return defined({
    linkId: id,
    link: caller === undefined || caller.id === tokenId ? lnurlOf(link) : undefined,
    status: state,
    amountMsat,
    maxFeeMsat,
    uses,
    paid,
    inFlight,
    problem: isOrphan ? 'the link pays nothing, since its token was revoked or has expired' : problem,
    refundOf: link.refundOf && hexOf(link.refundOf),
    description,
    label,
    tokenId,
    createdAt: seconds(link.createdAtMs),
    expiresAt: seconds(link.expiresAtMs ?? 0),
  });
}

const noPublicPort = (): ApiError =>
  new ApiError('refused', 'public_url_missing', 'wallets cannot reach this node, since public.url is not set', {
    hint: 'set public.listen and public.url in runneld.toml and restart the node (see docs/payments/lightning-addresses.md), or use `runnel payout`, which needs no web server',
  });

const feeTakesAll = (totalMsat: Msat): ApiError =>
  new ApiError(
    'invalid',
    'amount_invalid',
    `the fee limit would leave nothing of the refund of ${formatMsat(totalMsat)}`,
    {
      hint: 'lower --max-fee',
    },
  );
