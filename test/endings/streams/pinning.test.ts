import { expect, it } from 'vitest';
import { returnClaim } from '../../../machines/stream/claims.ts';
import { txidOf } from '../../../protocols/hex.ts';
import { toMsat } from '../../../protocols/units.ts';
import { payersSpend } from '../../harness/streams/payers-spend.ts';
import { CAPACITY_SAT, StreamPair } from '../../harness/streams/stream-pair.ts';

const PAID_SAT = 20_000n;

it('a payer cannot hold up a closing by a child on the output that pays it back', async () => {
  const pair = await StreamPair.create('pinning');
  const { mesh, payer, payee } = pair;
  const purse = await pair.open(toMsat(PAID_SAT));
  await pair.ask(payee, 'closestream', { channel: purse.channel });
  await mesh.runFor(1_000);
  const outpoint = { txid: txidOf((await pair.shown(payee, purse)).closingTxid ?? ''), outputIndex: 0 };
  const claim = returnClaim(purse.refundKey, { outpoint, amountSat: CAPACITY_SAT - PAID_SAT });
  const send = (sequence: number): Promise<unknown> => {
    const child = payersSpend(payer, payer.node.streams.all()[0]!, { ...claim, sequence });
    return mesh.chain.rpc.call('sendrawtransaction', [child.toHex()]);
  };
  await expect(send(1)).rejects.toThrow('non-BIP68-final');
  await expect(send(0)).rejects.toThrow('Locktime requirement not satisfied');
  mesh.chain.mine(1);
  await expect(send(1)).resolves.toMatch(/^[0-9a-f]{64}$/);
});
