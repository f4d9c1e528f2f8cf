/** The method `lightning` for the package `mppx`, which has none. It buys and sells as the drafts of that method say. */
import { createHash } from 'node:crypto';
import { Credential, Method, z } from '../../extras/mppx.mjs';
import type { CountingWallet } from './counting-wallet.ts';

const credential = { payload: z.looseObject({}) };

const charge = Method.from({
  name: 'lightning',
  intent: 'charge',
  schema: {
    credential: { payload: z.object({ preimage: z.string() }) },
    request: z.looseObject({
      amount: z.string(),
      currency: z.string(),
      methodDetails: z.optional(z.object({ invoice: z.string(), paymentHash: z.string() })),
    }),
  },
});

/** Pays for each request. */
export const lightningCharge = (wallet: Pick<CountingWallet, 'pay'>) =>
  Method.toClient(charge, {
    createCredential: async ({ challenge }) => {
      const preimage = await wallet.pay(challenge.request.methodDetails?.invoice ?? '');
      return Credential.serialize({ challenge, payload: { preimage } });
    },
  });

/** Sells each request for an invoice of its own. */
export const lightningSeller = (sell: () => { readonly invoice: string; readonly paymentHash: string }) =>
  Method.toServer(charge, {
    request: ({ credential, request }) => {
      const paid = credential?.challenge.request['methodDetails'] as ReturnType<typeof sell> | undefined;
      const { invoice, paymentHash } = paid ?? sell();
      return { ...request, methodDetails: { invoice, paymentHash } };
    },
    broadcast: async ({ credential: { challenge, payload } }) => {
      const reference = createHash('sha256').update(Buffer.from(payload.preimage, 'hex')).digest('hex');
      if (reference !== challenge.request.methodDetails?.paymentHash) throw new Error('this preimage proves nothing');
      return { status: 'success', method: 'lightning', timestamp: new Date().toISOString(), reference };
    },
  });

/** Opens a session with the first payment. Further requests show its preimage. */
export function lightningSession(wallet: CountingWallet) {
  let bearer: { readonly sessionId: string; readonly preimage: string } | undefined;
  return Method.toClient(
    Method.from({
      name: 'lightning',
      intent: 'session',
      schema: { credential, request: z.looseObject({ depositInvoice: z.string(), paymentHash: z.string() }) },
    }),
    {
      createCredential: async ({ challenge }) => {
        if (bearer !== undefined) {
          return Credential.serialize({ challenge, payload: { action: 'bearer', ...bearer } });
        }
        const { depositInvoice, paymentHash } = challenge.request;
        const preimage = await wallet.pay(depositInvoice);
        bearer = { sessionId: paymentHash, preimage };
        const returnInvoice = wallet.emptyInvoice();
        return Credential.serialize({ challenge, payload: { action: 'open', preimage, returnInvoice } });
      },
    },
  );
}
