import type { SuccessAction } from '../lightning/payments/addresses/success-actions.ts';

type Action = { readonly [Field in keyof SuccessAction]: SuccessAction[Field] | undefined };

/** Returns in one text what an LNURL server has said after a payment. The text is untrusted, and not yet sanitized. */
export const successText = ({ successAction }: { readonly successAction?: Action | undefined }): string | undefined =>
  successAction && [successAction.message, successAction.url, successAction.secret].filter(Boolean).join(' ');
