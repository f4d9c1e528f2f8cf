import type { SuccessAction } from '../lightning/payments/addresses/success-actions.ts';

type Action = { readonly [Field in keyof SuccessAction]: SuccessAction[Field] | undefined };

/** Returns in one text what an LNURL server has said after a payment. It is a stranger's text, and not yet harmless. */
export const successText = ({ successAction }: { readonly successAction?: Action | undefined }): string | undefined =>
  successAction && [successAction.message, successAction.url, successAction.secret].filter(Boolean).join(' ');
