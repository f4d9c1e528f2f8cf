import { base64 } from '@scure/base';
import { equals } from 'uint8arrays/equals';
import { SIGNING_BLOCKS } from '../../../machines/batch/batch.ts';
import { channelIdOf } from '../../../machines/channel/context.ts';
import { channelIdOfFunding } from '../../../machines/channel/opening/channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { sumOf } from '../../../protocols/units.ts';
import { openRequests } from '../../api/answers/channels/open-api.ts';
import { withDeposits } from '../../api/answers/deposit-notes.ts';
import { ApiError } from '../../api/errors.ts';
import type { Answers } from '../../api/method.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { ChainUnavailableError } from '../../bitcoin/chain/errors.ts';
import {
  minSignedWeight,
  placesIn,
  psbtError,
  readUnsigned,
  type UnsignedPsbt,
} from '../../bitcoin/cold/funding-psbt.ts';
import { bitcoinNetwork, segwitAddress } from '../../bitcoin/wallet/address.ts';
import { feeFor } from '../../bitcoin/wallet/coin-selection.ts';
import { feeReserveWarning } from '../../bitcoin/wallet/fee-reserve.ts';
import { formatSat } from '../../common/amounts.ts';
import { psbtBytes } from '../../common/input/psbt-text.ts';
import type { Node } from '../../node/node.ts';
import type { Output } from '../all/contract.ts';
import type { ColdMover } from './cold-mover.ts';
import type { methods } from './contract.ts';
import { hotMoney, waitingMoves } from './hot-money.ts';
import { sourceName } from './move-planner.ts';
import type { OutsideFunding } from './outside-store.ts';
import type { PsbtOpens } from './psbt-opens.ts';
import type { ColdRule } from './settings.ts';

interface ColdParts {
  readonly outsideFundings: PsbtOpens;
  readonly coldMover: Pick<ColdMover, 'plan'>;
  readonly rule: ColdRule | undefined;
}

/** The API's methods for outside wallets and cold storage. */
export function coldApi(node: Node, { outsideFundings, coldMover, rule }: ColdParts): Answers<typeof methods> {
  const { wallet } = node;
  return {
    async psbtOpen({ psbt, ...input }) {
      const draft = readUnsigned(psbtBytes(psbt));
      const capacitiesSat = input.channels.map(({ amountSat }) => amountSat);
      const places = placesIn(draft, capacitiesSat, (script) => wallet.owns(script));
      await checkDraft(node.options.chain, draft, places);
      const funding = await outsideFundings.open(draft, places, await openRequests(node, input));
      return { ...toSign(node, funding), ...reserveWarningOf(node, funding) };
    },
    async psbtSend({ psbt }) {
      const { funding, ...more } = await outsideFundings.send(psbtBytes(psbt));
      return { ...openingView(node, funding), ...more };
    },
    async psbtList() {
      await outsideFundings.look();
      return { openings: outsideFundings.all().map((funding) => openingView(node, funding)) };
    },
    async psbtShow({ txid }) {
      await outsideFundings.look();
      const funding = findFunding(outsideFundings, txid);
      if (funding.state !== 'cancelled') return toSign(node, funding);
      const message = `do not sign ${funding.txid}: the channel open was cancelled, since ${funding.reason}`;
      throw new ApiError('conflict', 'psbt_cancelled', message, { hint: 'begin again with `runnel psbt open`' });
    },
    psbtCancel: async ({ txid }) =>
      openingView(node, await outsideFundings.cancel(findFunding(outsideFundings, txid).txid)),
    async cold() {
      const waitsFor = await waitsOf(coldMover);
      const next = wallet.cold.next();
      return {
        ...(next && { nextAddress: { address: addressOf(node, next.script), index: next.index } }),
        ...hotMoney(node),
        movedSat: wallet.cold.receivedSat(),
        rule,
        moves: waitingMoves(node).map(({ txid, channel, amountSat, feeratePerKw }) => ({
          txid,
          ...(channel && { channelId: hexOf(channelIdOf(channel.data)) }),
          amountSat,
          feeratePerKw,
        })),
        waitsFor,
      };
    },
  };
}

async function waitsOf(coldMover: ColdParts['coldMover']): Promise<string[]> {
  try {
    const { step, waitsFor = [] } = (await coldMover.plan()) ?? {};
    if (step === undefined) return [...waitsFor];
    const what = step.kind === 'move' ? `${formatSat(step.amountSat)} are moved` : 'the fee is bumped for the move';
    return [`its next check, within a minute: then ${what} from ${sourceName(step.channel)}`];
  } catch (error) {
    if (error instanceof ChainUnavailableError) return [`the chain backend: ${error.message}`];
    throw error;
  }
}

const addressOf = ({ options }: Node, script: Uint8Array): string =>
  segwitAddress(script, bitcoinNetwork(options.chainName));

function findFunding(outsideFundings: PsbtOpens, ref: string): OutsideFunding {
  const digits = ref.replace(/[…:].*/, '');
  const [found, other] = outsideFundings.all().filter(({ txid }) => txid.startsWith(digits));
  if (found !== undefined && other === undefined) return found;
  const message = `${found === undefined ? 'no' : 'more than one'} PSBT channel open has a txid that begins with ${digits}`;
  throw new ApiError('notFound', 'psbt_unknown', message, { hint: '`runnel psbt list` shows them' });
}

function openingView(node: Node, funding: OutsideFunding): Output<'psbtCancel'> {
  const { txid, psbt, reason, spender, openedHeight } = funding;
  const state = funding.state === 'completing' ? 'awaitingOwner' : funding.state;
  return {
    fundingTxid: txid,
    state,
    ...(reason !== undefined && { reason }),
    channels: funding.channels.map(({ nodeId, outputIndex }) => {
      const { script = new Uint8Array(), value: amountSat = 0n } = psbt.transaction.outs[outputIndex] ?? {};
      const channelId = hexOf(channelIdOfFunding(psbt.transaction.getHash(), outputIndex));
      return {
        nodeId,
        channelId,
        fundingOutpoint: `${txid}:${outputIndex}`,
        address: addressOf(node, script),
        amountSat,
      };
    }),
    feeSat: psbt.feeSat,
    confirmations: spender?.txid === txid ? node.height - spender.height + 1 : 0,
    ...(state === 'awaitingOwner' && { expiresAtHeight: openedHeight + SIGNING_BLOCKS }),
  };
}

const toSign = (node: Node, funding: OutsideFunding): Output<'psbtShow'> => ({
  ...openingView(node, funding),
  psbt: base64.encode(funding.psbt.bytes),
});

/** The funding transaction may bring the fee reserve along, in a further output. */
function reserveWarningOf(node: Node, { psbt }: OutsideFunding): { reserveWarning?: string } {
  const { wallet } = node;
  const broughtSat = sumOf(psbt.transaction.outs.filter(({ script }) => wallet.owns(script)).map(({ value }) => value));
  const { neededSat, availableSat } = wallet.feeReserve();
  const shortage = feeReserveWarning({ neededSat, availableSat: availableSat + broughtSat });
  return shortage === undefined
    ? {}
    : { reserveWarning: withDeposits(node, `${shortage}: send funds to an address of \`runnel newaddress\``) };
}

/**
 * Throws if the funding transaction of this draft could not be relayed, before any peer hears of it. A light node cannot
 * look up the coins.
 */
async function checkDraft(
  chain: Pick<Chain, 'light' | 'unspentOutput' | 'floorFeeratePerKw'>,
  draft: UnsignedPsbt,
  places: readonly number[],
): Promise<void> {
  const leastSat = feeFor(minSignedWeight(draft, places), await chain.floorFeeratePerKw());
  if (draft.feeSat < leastSat) {
    const why = 'each funding output is 12 vB larger than the placeholder output that it replaces';
    throw psbtError(
      `expected a fee of at least ${formatSat(leastSat)}, got ${formatSat(draft.feeSat)}: choose a higher ` +
        `feerate (${why})`,
    );
  }
  if (chain.light !== undefined) return;
  for (const { txid, outputIndex, script, amountSat } of draft.utxos) {
    const name = `input ${txid}:${outputIndex}`;
    const coin = await chain.unspentOutput(txid, outputIndex);
    if (coin === undefined) throw psbtError(`${name} is spent, or on another network: make a new PSBT`);
    if (coin.amountSat !== amountSat || !equals(coin.script, script))
      throw psbtError(`the PSBT's data for ${name} does not match the UTXO on chain`);
    if (coin.confirmations === 0)
      throw psbtError(`${name} is unconfirmed, so it could still be replaced: wait, or choose other UTXOs`);
  }
}
