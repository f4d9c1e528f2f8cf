import type { Api } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../api/fake-node.ts';
import type { FakeWallet } from './fake-wallet.ts';

/** The methods of a node's API by which a wallet pays for requests. */
export const walletApi = (wallet: FakeWallet): Partial<Api> => ({
  pay: async (input) => ({ ...exampleOutput('pay'), ...(await wallet.pay(input as never)) }),
  purchases: async (input) => {
    const { purchases } = await wallet.purchases(input as never);
    const example = exampleOutput('updatepurchase');
    return { total: purchases.length, purchases: purchases.map((each) => ({ ...example, ...each })) };
  },
  findstream: async () => {
    const { stream } = await wallet.findstream();
    return stream === undefined ? {} : { stream: { ...exampleOutput('fundstream'), ...stream } };
  },
  fundstream: async (input) => ({ ...exampleOutput('fundstream'), ...(await wallet.fundstream(input)) }),
  updatepurchase: async (input) => {
    await wallet.updatepurchase(input);
    return exampleOutput('updatepurchase');
  },
});
