import { Transaction } from 'bitcoinjs-lib';
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { SpliceCommand } from '../../../machines/channel/events.ts';
import { onEachFunding } from '../../../machines/channel/splice/funding-views.ts';
import type { Contribution } from '../../../machines/channel/splice/splice-data.ts';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { feeFor } from '../../../src/bitcoin/wallet/coin-selection.ts';
import { signedCommitment } from '../../../src/lightning/channels/channel-wire.ts';
import { expectLatestSigned } from '../../../src/lightning/channels/checkpoint.ts';
import { replacementOf, spliceOut, weightOf } from '../../../src/lightning/channels/splicing/splice-plans.ts';
import { signedSplice } from '../../../src/lightning/channels/splicing/splice-wire.ts';
import { ChannelPair, reachNormal, type PairOptions, type Party } from './pair.ts';

export const SPLICING = ['option_quiesce', 'option_splice'] as const;
export const ELSEWHERE = Uint8Array.from([0, 20, ...new Uint8Array(20).fill(7)]);

/** Alice has 700,000 sat in an open channel, and Bob 300,000. */
export function splicingPair(options: PairOptions = {}): ChannelPair {
  const pair = new ChannelPair({ features: SPLICING, ...options });
  reachNormal(pair, { pushMsat: 300_000_000n, depth: 6 });
  return pair;
}

/** The transaction that gave the party a coin of 500,000 sat. */
function depositOf(party: Party): Transaction {
  const deposit = new Transaction();
  deposit.addInput(new Uint8Array(32).fill(1), 0);
  deposit.addOutput(p2wpkh(party.signer.onchain.publicKey({ chain: 0, index: 0 })), 500_000n);
  return deposit;
}

const command = (party: Party, contribution: Contribution, feeratePerKw: number): SpliceCommand => ({
  type: 'splice',
  contribution,
  previousTransactions: contribution.inputs.map(() => depositOf(party).toBuffer()),
  feeratePerKw,
  locktime: 120,
});

/** Returns the command that adds a positive amount from the party's coin, or pays a negative one out. */
export function spliceCommand(party: Party, amountSat: bigint, feeratePerKw = 1_000): SpliceCommand {
  if (amountSat < 0n)
    return command(party, spliceOut({ script: ELSEWHERE, amountSat: -amountSat }, feeratePerKw), feeratePerKw);
  const deposit = depositOf(party);
  const { script, value } = deposit.outs[0]!;
  const path = { chain: 0, index: 0 } as const;
  const inputs = [{ txid: deposit.getHash(), outputIndex: 0, amountSat: value, script, path }];
  const feeSat = feeFor(weightOf({ inputs, outputs: [{ script, amountSat: 0n }] }), feeratePerKw);
  const outputs = [{ script, amountSat: value - amountSat - feeSat }];
  return command(party, { amountSat, inputs, outputs }, feeratePerKw);
}

export const replacementCommand = (party: Party, contribution: Contribution, feeratePerKw: number): SpliceCommand =>
  command(party, replacementOf(contribution, feeratePerKw, 354n), feeratePerKw);

export const askToSplice = (party: Party, amountSat: bigint, feeratePerKw?: number): void =>
  party.send(spliceCommand(party, amountSat, feeratePerKw));

export const askToReplace = (party: Party, feeratePerKw: number): void =>
  party.send(replacementCommand(party, party.data.splices!.at(-1)!.contribution, feeratePerKw));

/** The party sees one of its pending splices at a depth. */
export function seeSplice(party: Party, depth: number, txid = party.data.splices!.at(-1)!.funding.txid): void {
  party.send({ type: 'spliceDepth', txid, depth, blockHeight: 200, transactionIndex: 1 });
}

export function confirmSplice(pair: ChannelPair, depth = 3, txid?: Uint8Array): void {
  for (const party of [pair.alice, pair.bob]) seeSplice(party, depth, txid);
  pair.settle();
}

export const typesIn = (party: Party): string[] => party.outbox.map((bytes) => decodeMessage(bytes).type);

/** Lets both talk, and returns what arrived. It stops before the first message that `until` names, as `bob tx_complete`. */
export function talk(pair: ChannelPair, until?: string): string[] {
  const said: string[] = [];
  for (let moved = true; moved;) {
    moved = false;
    for (const party of [pair.alice, pair.bob]) {
      party.send({ type: 'turnEnded' });
      while (party.outbox.length > 0) {
        const line = `${party.name} ${typesIn(party)[0]}`;
        if (line === until) return said;
        said.push(line);
        moved = pair.deliverOne(party);
      }
    }
  }
  return said;
}

/** Cuts the link, and returns what both say on the next one after their channel_reestablish. */
export function talkAgain(pair: ChannelPair): string[] {
  pair.disconnect();
  for (const party of [pair.alice, pair.bob]) party.send({ type: 'connected', features: SPLICING });
  return talk(pair).filter((line) => !line.endsWith('channel_reestablish'));
}

/** Changes the next message of the party on its way. */
export function tamper(party: Party, changes: Partial<Message> | ((message: never) => Partial<Message>)): void {
  const message = decodeMessage(party.outbox[0]!);
  const fields = typeof changes === 'function' ? changes(message as never) : changes;
  party.outbox[0] = encodeMessage({ ...message, ...fields } as Message);
}

/** The txids of all fundings that the party signs for. */
export const fundingsOf = (party: Party): string[] =>
  onEachFunding(negotiated(party.data)).map(({ funding }) => displayTxid(funding!.txid));

export const lastBroadcast = (party: Party): Transaction =>
  signedSplice(party.told('broadcastSplice').at(-1)!.signing, party.keys);

/** The party's signed commitment on each of its fundings. Throws if a signature of the peer is wrong. */
export function commitmentsOf(party: Party): Transaction[] {
  const { data, htlcs, environment } = party.actor.getSnapshot().context;
  expectLatestSigned(data, htlcs, environment.localPoint);
  return onEachFunding(negotiated(data)).flatMap((channel) => {
    const request = localCommitment(channel, htlcs, environment.localPoint, 'latest');
    return channel.localSignatures
      ? [signedCommitment(request, channel.localSignatures.signature, party.keys, request.commitmentNumber)]
      : [];
  });
}

/** The texts of the warnings, errors and aborts that the party has sent. */
export const complaintsOf = (party: Party, types: readonly string[] = ['warning', 'error', 'tx_abort']): string[] =>
  party
    .told('send')
    .flatMap(({ message }) =>
      types.includes(message.type) && 'data' in message
        ? [`${message.type}: ${Buffer.from(message.data).toString()}`]
        : [],
    );

/** The party gets a message for its channel that its peer's machine has not sent. */
export const hear = (party: Party, fields: object): void =>
  party.send({ type: 'message', message: { channelId: party.data.channelId!, ...fields } as Message });
