import type { ChannelFailure } from '../../../machines/channel/data.ts';
import { shortened } from '../../../protocols/harmless-text.ts';
import type { Output } from '../../api/contract.ts';
import { failureWords } from '../../lightning/channels/entry-words.ts';

/** The page cuts longer texts, and the quotation would lose its end. */
const MOST_QUOTED = 300;

/** Shows a failure that nothing proves as the words of the file's maker, wherever a moment names it. */
export function withQuotedFailure(moment: Output<'moment'>, failure: ChannelFailure): Output<'moment'> {
  const { why, pending } = moment;
  const { reason } = failure;
  // A quotation mark of the maker's would seem to end the quotation.
  const quoted = shortened(failureWords(failure), MOST_QUOTED).replace(/\p{Quotation_Mark}/gu, "'");
  const rest = `file begins after the channel failed, so only its maker says why: “${quoted}”`;
  return {
    ...moment,
    error: `the ${rest}`,
    ...(pending?.reason && { pending: { ...pending, reason: { ...pending.reason, text: `the ${rest}` } } }),
    ...(why && {
      why: {
        // The sentence about a revoked commitment comes from the transaction, and not from the failure.
        text: pending?.closing?.kind === 'revoked' ? why.text : `The ${rest}.`,
        evidence: why.evidence.filter(({ text }) => !text.endsWith(`: ${reason}`)),
      },
    }),
  };
}
