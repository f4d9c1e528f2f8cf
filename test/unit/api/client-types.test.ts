import { expectTypeOf, test } from 'vitest';
import type { Client, Input, Output } from '../../../src/sdk/client/client.ts';

/** What a user's program has: values of TypeScript's own types. */
interface Plain {
  readonly nodeId: string;
  readonly txid: string;
  readonly amountSat: bigint;
  readonly amountMsat: bigint;
}

test('the client takes and gives plain bigints and strings', () => {
  const openAndPay = async (client: Client, { nodeId, txid, amountSat, amountMsat }: Plain): Promise<Plain> => {
    await client.open({ nodeId, amountSat, pushMsat: amountMsat });
    await client.bumpfee({ txid });
    const payment = await client.keysend({ nodeId, amountMsat });
    const { onchain } = await client.balance();
    const { fundingTxid } = await client.open({ nodeId, amountSat: onchain.confirmedSat });
    return { nodeId, txid: fundingTxid, amountSat: onchain.confirmedSat, amountMsat: payment.amountMsat };
  };
  expectTypeOf(openAndPay).returns.resolves.toEqualTypeOf<Plain>();
  expectTypeOf<bigint>().toExtend<Input<'open'>['amountSat']>();
  expectTypeOf<Output<'open'>['fundingTxid']>().toExtend<string>();
});
