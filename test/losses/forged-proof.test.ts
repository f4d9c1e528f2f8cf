/** backup.md: "No peer can forge such a proof" that the database is old. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { negotiated } from '../../machines/channel/context.ts';
import { fundingScriptOf } from '../../machines/channel/dual-funding/funding-views.ts';
import { displayTxid } from '../../protocols/hex.ts';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import { expiryOf, Holder } from '../harness/crashes/flows.ts';
import { channelOf, openBetween, settled } from '../harness/endings/endings.ts';
import { alarms, ELSEWHERE, meshOf, restart } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly } from '../harness/mesh/adversity.ts';
import { restartWith } from '../harness/opening/dual.ts';

it('times out a forward, although an unknown peer pays to its funding script by a transaction of its own', async () => {
  const mesh = await meshOf('forged', ['payer', 'node', 'payee', 'unknown'], { coinSat: 17_000_000n });
  const [payer, node, payee, unknown] = [
    mesh.named('payer'),
    mesh.named('node'),
    mesh.named('payee'),
    mesh.named('unknown'),
  ];
  for (const each of [node, unknown]) await restartWith(mesh, each, { dualFunding: true });
  await openBetween(mesh, payer, node, 16_000_000n, 0n);
  await openBetween(mesh, node, payee, 16_000_000n, 0n);
  const holder = new Holder(payee);
  const hash = await mesh.outcome(mesh.pay(payer, payee, 15_000_000_000n));
  await mesh.until('the HTLC is committed', () => holder.holds(hash));
  await settled(mesh, node, payee);
  const incoming = expiryOf(node, payer);

  // An unknown peer opens a dual-funded channel of 30,000 sat, to which the node adds nothing.
  await mesh.outcome(mesh.openChannel(unknown, node, 30_000n, { announce: false }));
  await mesh.runFor(5_000);
  const { data } = channelOf(unknown, node);
  const { ins } = Transaction.fromBuffer(data.openingAttempts!.at(-1)!.transaction);
  const inputs = ins.map(({ hash, index }) => ({
    txid: displayTxid(hash),
    outputIndex: index,
    sequence: REPLACEABLE,
  }));
  const restSat = inputs.reduce((sum, each) => sum + unknown.node.wallet.utxoSat(each), -16_000n);
  const decoy = { script: fundingScriptOf(negotiated(data)), amountSat: 15_000n };
  const other = unsignedTransaction(inputs, [decoy, { script: ELSEWHERE, amountSat: restSat }], 0);
  unknown.node.wallet.signInputs(other);
  unknown.crash();
  payee.crash();

  await restart(mesh, node, true);
  expect(node.node.unverifiedChannels.stateOf(channelOf(node, payee))).toBe('trusted');
  await mineOnly(mesh, [other]);
  expect(node.node.unverifiedChannels.stateOf(channelOf(node, payee))).toBe('trusted');

  const isOpen = () => node.node.channels.ofPeer(payee.nodeId).some(({ data }) => data.fundingSpend === undefined);
  while (mesh.chain.height < incoming && isOpen()) await mineAbove(mesh);
  expect(isOpen(), `the outgoing HTLC is still in its channel when the incoming one expires; ${alarms(node)}`).toBe(
    false,
  );
});
