import { describe, expect, it } from 'vitest';
import { fundingScript, p2wsh } from '../../../../machines/commitment/scripts.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { closeToCold, coldClosingScript, coldPayout } from '../../../../src/lightning/chain/cold-payouts.ts';
import { penaltyScript } from '../../../../src/lightning/chain/penalty-script.ts';
import { watchedScripts } from '../../../../src/lightning/chain/watched-scripts.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  bytes,
  channelsOf,
  fake,
  fakeChannel,
  FUNDING_SCRIPT,
  htlcsOf,
  LOCAL,
  outpoint,
  OWN_KEY,
  p2wpkhOf,
  p2wshOf,
  UNCONFIRMED,
} from '../../../harness/chain/fakes.ts';

const COLD = p2wshOf(1);
const TAPROOT = Uint8Array.of(0x51, 32, ...bytes(1));

function partsOf(
  all: LiveChannel[],
  { script = COLD, isSet = true, unconfirmedSat = 4_000n, isUp = true, anySegwit = false } = {},
) {
  return {
    channels: channelsOf(all),
    peers: {
      isUp: () => isUp,
      features: () => encodeFeatures(anySegwit ? { option_shutdown_anysegwit: 'optional' } : {}),
    },
    wallet: {
      cold: { isSet, next: () => (isSet ? { script } : undefined), scriptFor: () => script },
      balance: () => ({ confirmedSat: 6_000n, unconfirmedSat }),
      feeReserve: () => ({ neededSat: 10_000n }),
    },
  };
}

describe('cold storage', () => {
  it.each([
    ['gets a payout if the wallet has its fee reserve', 4_000n, {}, [fakeChannel()], COLD],
    ['does not while another channel lacks that reserve', 3_999n, {}, [fakeChannel()], undefined],
    ['does not while the HTLCs of the channel itself lack it', 0n, { htlcs: htlcsOf(['offered', 1n]) }, [], undefined],
    [
      'does if no other channel can need it',
      0n,
      {},
      [fakeChannel(UNCONFIRMED), fakeChannel({}, { lifecycle: 'closing' })],
      COLD,
    ],
  ])('%s', (_name, unconfirmedSat, members, others, script) => {
    const channel = fakeChannel({}, members);
    expect(coldPayout(fake(partsOf([channel, ...others], { unconfirmedSat })), channel)).toEqual(script);
  });

  it.each([
    ['a balance at the dust limit', { toLocalMsat: 354_000n }, {}, COLD],
    ['no balance below it', { toLocalMsat: 353_999n }, {}, undefined],
    [
      'nothing despite an upfront shutdown script',
      { local: { ...LOCAL, upfrontShutdownScript: p2wpkhOf(1) } },
      {},
      undefined,
    ],
    ['nothing if there is none', {}, { isSet: false }, undefined],
    ['a P2TR output if the peer takes any segwit script', {}, { script: TAPROOT, anySegwit: true }, TAPROOT],
    ['none if it does not', {}, { script: TAPROOT }, undefined],
    ['none if it is offline', {}, { script: TAPROOT, anySegwit: true, isUp: false }, undefined],
  ])('gets of a cooperative close %s', (_name, data, world, script) => {
    expect(coldClosingScript(fake(partsOf([], world)), fakeChannel(data))).toEqual(script);
  });

  it.each([
    [fakeChannel(), [{ type: 'closeTo', script: COLD }]],
    [fakeChannel({ localShutdownScript: COLD }), []],
    [fakeChannel({}, { lifecycle: 'shuttingDown' }), []],
  ])("is named once before a channel answers the peer's shutdown (%#)", (channel, expected) => {
    const events: object[] = [];
    closeToCold(fake(partsOf([])), channel, fake({ dispatch: ({ event }: { event: object }) => events.push(event) }));
    expect(events).toEqual(expected);
  });

  it.each([
    [10_000n, true, COLD],
    [9_999n, true, p2wpkhOf(6)],
    [9_999n, false, p2wpkhOf(7)],
  ])('gets a presigned penalty from 10,000 sat on, and the wallet any other (%#)', (amountSat, isOurs, script) => {
    const wallet = { ...partsOf([]).wallet, owns: () => isOurs, payoutScript: () => p2wpkhOf(7) };
    expect(penaltyScript(fake(wallet), fakeChannel(), amountSat)).toEqual(script);
  });
});

describe('a light node watches', () => {
  const otherKey = { remoteFundingPubkey: bytes(8, 33) };
  const other = p2wsh(fundingScript(OWN_KEY, otherKey.remoteFundingPubkey));
  const rows = [
    { outpoint: outpoint(7), witnessScript: bytes(1, 40) },
    { witnessScript: bytes(2, 40) },
    { outpoint: outpoint(8), kind: 'anchor', witnessScript: new Uint8Array() },
  ];

  it.each([
    ['nothing of a channel that the peer has not accepted', { remote: undefined }, []],
    ['the funding output and that of a splice', { splices: [otherKey] }, [FUNDING_SCRIPT, other]],
    ['no former funding output', { formerFundings: [otherKey] }, [FUNDING_SCRIPT]],
    ['a former one after a reorg', { formerFundings: [otherKey], confirmation: undefined }, [FUNDING_SCRIPT, other]],
    ['the outputs of a commitment, except a shared anchor', { outputs: rows }, [FUNDING_SCRIPT, p2wsh(bytes(1, 40))]],
  ])('%s', (_name, data, scripts) => {
    const none = { watchedScripts: () => [], all: () => [] };
    const list = watchedScripts(
      fake({ wallet: none, streams: none, slots: { outsideCoins: none }, channels: channelsOf([fakeChannel(data)]) }),
    );
    expect(list()).toEqual(scripts);
  });
});
