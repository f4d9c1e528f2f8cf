/** Judges a running node by what its API shows. Alarms come before these findings: see `alarmFindings`. */
import { isIP } from 'node:net';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { toSatCeil, toSatFloor } from '../../../protocols/units.ts';
import { isPublicAddress } from '../../adapters/lightning-address/public-address.ts';
import type { SignerInfo } from '../../api/contract/node.ts';
import { signerGap, signerText } from '../../api/contract/signer-text.ts';
import { formatSat } from '../../common/amounts.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import { counted } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import { checkOf, failed, moreAlarms, ok, warning, type Alarm, type Finding } from './finding.ts';

type Info = Omit<Output<'getinfo'>, 'version' | 'apiPort'>;
type Overview = Output<'overview'>;

const numChannelsIn = ({ numChannels: { opening, normal, closing } }: Overview): number => opening + normal + closing;

export const LIGHT_ADVICE = "check this machine's connection and clock, and the setting chain.peers if you have set it";

export function checkChain({
  blockHeight,
  network,
  bitcoinPeers,
}: Pick<Info, 'blockHeight' | 'network' | 'bitcoinPeers'>): Finding {
  const at = `at block ${blockHeight} of ${network}`;
  if (bitcoinPeers === undefined) return ok(`${at}, from a full node (RPC)`);
  if (bitcoinPeers.length === 0) return failed(`${at}, but without a Bitcoin peer`, LIGHT_ADVICE);
  const message = `${at}, from ${counted(bitcoinPeers.length, 'Bitcoin peer')}`;
  if (network === 'regtest') return ok(message);
  // The node dials an address in its own network only if the owner has named it.
  if (bitcoinPeers.length === 1 && bitcoinPeers.some(({ address }) => isPublic(address)))
    return warning(`${message}, which could hide blocks`, `unless that peer is your own, ${LIGHT_ADVICE}`);
  const hasFilters = bitcoinPeers.filter((peer) => peer.hasFilters).length >= 2;
  return ok(hasFilters ? message : `${message}; without two that serve filters, catching up reads whole blocks`);
}

/** Tells whether a multiaddr or `host:port` names a host on the Internet, or an onion service. */
function isPublic(address: string): boolean {
  const host = (address.startsWith('/') ? address.split('/')[2] : fromHostPort(address)?.host) ?? '';
  return isIP(host) === 0 ? host !== '' && host !== 'localhost' : isPublicAddress(host, []);
}

export function checkReachability({
  network,
  addresses,
  reachability,
  tor,
  numActiveChannels,
  numInactiveChannels,
}: Info): Finding {
  if (numInactiveChannels > 0 && numActiveChannels === 0) {
    const advice = "check this machine's connection; `runnel connect <peer>` tries again, and says why it fails";
    return warning('the node is not connected to any channel peer', advice);
  }
  const isRelayed = (address: string): boolean => address.includes('/p2p-circuit');
  const direct = addresses.find((address) => !isRelayed(address) && isPublic(address));
  if (direct !== undefined) return ok(`the node has the public address ${direct}, which was not tried from outside`);
  if (reachability?.status === 'relayed') return ok('others reach the node through a relay');
  const message = 'the node can dial others, but only its own network can dial it';
  if (network === 'regtest') return ok(`${message}, which is enough on regtest`);
  if (tor?.mode === 'strict')
    return warning('the node can dial others, but has no onion service', "set tor.control to Tor's control port");
  return warning(
    message,
    'that is enough to pay and be paid; to let others connect, forward its port, and set lightning.announce',
  );
}

const sendFunds = ({ hasSigner, depositNote }: Overview['onchain']): string =>
  `send funds to ${depositAddress(hasSigner)}${depositNote === undefined ? '' : ` (${depositNote})`}`;

/** The alarm `fee_reserve_low` follows with the next block, and says whether the check fails. */
export function checkFeeReserve({ onchain }: Overview): Finding {
  if (onchain.warning !== undefined) {
    const deposit = sendFunds(onchain);
    if (onchain.unconfirmedSat === 0n) return warning(onchain.warning, deposit);
    return warning(
      onchain.warning,
      `wait until the pending ${formatSat(onchain.unconfirmedSat)} confirm, or ${deposit}`,
    );
  }
  if (onchain.reservedForFeesSat === 0n) return ok('no channel needs a fee reserve');
  return ok(`the wallet keeps ${formatSat(onchain.reservedForFeesSat)} for the fees of force closes`);
}

/** Judges the copies at peers. The node cannot know what its owner has copied elsewhere. */
export function checkCopies({ copies, awaitsCopy }: Output<'peerbackups'>, numChannels: number): Finding {
  if (awaitsCopy)
    return warning(
      'the seed is not new, and no channel of it is known',
      'if it had channels, `runnel connect` to one of their peers, which may store a backup',
    );
  if (numChannels === 0) return ok('there is no channel yet, so the 24 words are enough');
  const numCurrent = copies.filter(({ state }) => state === 'current').length;
  const has = `the backup has ${counted(numChannels, 'channel')}`;
  if (numCurrent > 0) return ok(`${has}, and was sent to ${counted(numCurrent, 'peer')}; keep a copy elsewhere too`);
  return warning(
    `${has}, but no peer stores it`,
    'keep a copy on another machine: `runnel backup export --out <file>`',
  );
}

/**
 * Names each kind of problem once, the gravest first. A refusal stays for a day even if it was harmless, so it comes
 * after the problems that leave the channels undefended.
 */
export function checkSigner(signer: SignerInfo, alarms: readonly Alarm[]): Finding {
  const message = `the signer at ${signerText(signer)}`;
  const gap = signerGap(signer);
  const kindOf = ({ code, signerCode }: Alarm): string => signerCode ?? code;
  const rankOf = (alarm: Alarm): number => (alarm.mild ? 2 : kindOf(alarm) === 'signer_refused' ? 1 : 0);
  // An alarm with the gap's advice only repeats the gap.
  const own = alarms
    .filter((alarm) => checkOf(alarm) === 'signer' && alarm.advice !== gap?.advice)
    .toSorted((a, b) => rankOf(a) - rankOf(b));
  const named = own.filter((alarm) => alarm === own.find((other) => kindOf(other) === kindOf(alarm)));
  const problems = [...(gap ? [{ message, advice: gap.advice, mild: signer.state === 'catchingUp' }] : []), ...named];
  const first = problems.find(({ mild }) => mild !== true) ?? problems[0];
  if (first === undefined) return ok(message);
  const text = problems.map((problem) => problem.message).join('; ') + moreAlarms(own.length - named.length);
  return (first.mild === true ? warning : failed)(text, first.advice);
}

/** The check `signer` gives the cause, and fails if the owner must act. */
export function checkSignerCover(signer: SignerInfo): Finding {
  const gap = signerGap(signer);
  return gap === undefined
    ? ok('the validating signer punishes breaches while it is reachable and in sync, as it is now')
    : warning('breaches are not covered until the signer is reachable and in sync', gap.advice);
}

export function checkTowers(overview: Overview): Finding {
  const { cover } = overview;
  if (cover?.covered === true) return ok(cover.text.replace(/^./, (first) => first.toLowerCase()));
  if (cover?.streams !== undefined)
    return warning(
      `no tower can claim the ${formatSat(cover.streams.earnedSat)} earned in stream channels`,
      `be online from block ${cover.streams.onlineFromHeight} on; \`runnel towers\` shows the other channels`,
    );
  if (numChannelsIn(overview) === 0) return ok('no channel needs a watchtower');
  const numUncovered = cover?.uncovered.numChannels ?? 0;
  if (numUncovered === 0) return ok('no channel has a revoked commitment yet that a peer could broadcast');
  return warning(
    `no tower watches ${counted(numUncovered, 'channel')}`,
    'keep the node online, or add a watchtower with `runnel tower add`',
  );
}

export function checkLiquidity(
  { numChannels, liquidity, onchain, spendableMsat }: Overview,
  { channels, purchase }: Output<'receivable'>,
  knowsProvider: boolean,
): Finding {
  const ask = "ask a node's operator for a channel";
  const askOrBuy = knowsProvider
    ? 'buy a channel with `runnel liquidity buy <sat>`'
    : `${ask}, or name an LSP in liquidity.providers and buy one`;
  // A node with a validating signer cannot buy channels.
  const toBePaid = onchain.hasSigner ? ask : askOrBuy;
  const buying =
    purchase &&
    `a payment of ${formatSat(toSatCeil(purchase.minMsat))} to ${formatSat(toSatFloor(purchase.maxMsat))} buys a channel`;
  if (numChannels.normal === 0) {
    const message = 'the node has no channel that it can use';
    if (buying !== undefined) return ok(`the node has no channel yet, and ${buying}`);
    if (numChannels.opening > 0) return warning(message, 'wait for the pending channel: see `runnel pending`');
    if (onchain.confirmedSat > 0n) return warning(message, 'open one with `runnel connect` and `runnel open`');
    if (onchain.unconfirmedSat >= defaultPolicy.minFundingSatoshis)
      return warning(message, 'wait until your deposit confirms, then `runnel open`');
    return warning(message, `${sendFunds(onchain)}, and open one with \`runnel open\`; to be paid, ${toBePaid}`);
  }
  const receivableSat = toSatFloor(channels?.maxMsat ?? 0n);
  const message = `the node can send ${formatSat(toSatFloor(spendableMsat))} and receive ${formatSat(receivableSat)}${buying === undefined ? '' : `; ${buying}`}`;
  const numOffline = liquidity.filter(({ state, connection }) => state === 'normal' && connection !== 'online').length;
  if (numOffline > 0)
    return warning(
      `${message}, with ${counted(numOffline, 'channel')} offline`,
      '`runnel channels` shows the peers; close a channel whose peer stays offline',
    );
  if (toSatFloor(spendableMsat) === 0n)
    return warning(
      message,
      'to pay or refund, receive payments until your balance exceeds the channel reserve, which `runnel channel <channel> --verbose` shows, or open a channel with `runnel open`',
    );
  if (receivableSat === 0n && buying === undefined)
    return warning(message, `to be paid, spend from a channel, or ${toBePaid}`);
  return ok(message);
}
