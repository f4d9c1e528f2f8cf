/** The rows of losses.md about a peer that pads our commitment, pins its own, or fills our wallet with small UTXOs. */
import { describe, expect, it } from 'vitest';
import { formatSat } from '../../src/common/amounts.ts';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { channelOf, openBetween, settled } from '../harness/endings/endings.ts';
import { copyOf, pinOwnCommitment } from '../harness/endings/zero-fee.ts';
import { addJunk, alarms, meshOf, pairOf, withCoins } from '../harness/losses/attacks.ts';
import {
  askedPerKw,
  besiege,
  FREE_SLOTS,
  padAfterPreimage,
  raceToExpiry,
  type Format,
  type Padding,
} from '../harness/losses/padding.ts';
import { mineAbove, mineOnly, mineUntil } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

const LONG = { tags: 'long' };
const RICH = [12_000_000n];
/** losses.md: what a large HTLC needs in each of its channels at the reserve's lowest feerate, 10 sat/vB. */
const NEEDED_SAT = { anchors: 215_060n, 'zero-fee': 89_470n };
/** The outgoing channel of a forward has that HTLC's output beside those of its peer. */
const forwardSat = (format: Format): bigint => 2n * NEEDED_SAT[format] + (format === 'anchors' ? 430n : 720n);
/** The sweep of the HTLC transaction's output comes on top, and is no part of the reserve. */
const SWEEP_SAT = 1_500n;

const worst = (setting: Omit<Padding, 'junk'>): Padding => ({ ...setting, junk: FREE_SLOTS[setting.format] });

describe('an HTLC of 15,000,000 sat', () => {
  const large = { sat: 15_000_000n, satPerVb: 5 };

  it.each([
    { format: 'zero-fee', way: 'payment', utxosSat: [20_000n] },
    { format: 'zero-fee', way: 'forward', utxosSat: [20_000n] },
    { format: 'anchors', way: 'forward', utxosSat: [100_000n] },
  ] as const)('is refused as a $format $way by a node that has only the fixed reserve', async (setting) => {
    expect(await padAfterPreimage({ ...large, ...setting, junk: 0 })).toBeUndefined();
  });

  describe.each([
    { format: 'zero-fee', way: 'payment' },
    { format: 'zero-fee', way: 'forward' },
    { format: 'anchors', way: 'payment' },
    { format: 'anchors', way: 'forward' },
  ] as const)('as a $format $way', ({ format, way }) => {
    const neededSat = way === 'forward' ? forwardSat(format) : NEEDED_SAT[format];
    const options = format === 'zero-fee' && way === 'payment' ? {} : LONG;

    it('is refused if the wallet lacks one sat of the stated amount', options, async () => {
      expect(await padAfterPreimage({ ...large, format, way, utxosSat: [neededSat - 1n], junk: 0 })).toBeUndefined();
    });

    it('is kept with that amount against the largest commitment, even at twice the estimate', options, async () => {
      const setting = worst({ ...large, format, way, utxosSat: [neededSat], earlierSatPerVb: 5, satPerVb: 10 });
      const { isInTime, lostSat, shown, padded, numHtlcs } = (await padAfterPreimage(setting))!;
      expect([isInTime, numHtlcs, shown.countedSat]).toEqual([true, setting.junk + 1, 0n]);
      expect(padded, 'the padding changes nothing that the node shows').toEqual(shown);
      expect(lostSat).toBeLessThanOrEqual(shown.worstFeesSat + SWEEP_SAT);
    });
  });

  it.each([[[104_000n]], [[90_000n, 24_000n]]])(
    'keeps its reserve of %s sat while peers pad other channels, whose small HTLCs expire first',
    LONG,
    async (utxosSat) => {
      const decoys = utxosSat.length === 1 ? ['padding'] : ['lean', 'padding'];
      const { mesh, node, attack } = await besiege([...decoys, 'payer'], utxosSat);
      for (const name of decoys) await attack(name, name === 'lean' ? 120_000n : 119_000n, name === 'lean' ? 0 : 80);
      await mesh.mine(1);
      const race = await attack('payer', 15_000_000n, 113);
      expect(node.node.risk.report().partsSat.htlcs).toBe(15_000_000n);
      expect([...node.node.channels.all()].map(({ lifecycle }) => lifecycle)).not.toContain('failed');
      expect(await race(10)).toBe(true);
    },
  );

  it('keeps its single UTXO while small UTXOs pay for the padded commitment of another channel', LONG, async () => {
    const { mesh, node, attack } = await besiege(['decoy', 'payer'], [90_000n, ...Array(11).fill(9_000n)]);
    const race = await attack('decoy', 120_000n, 80);
    await mesh.mine(1);
    await attack('payer', 15_000_000n, 113);
    await mesh.chain.setFees({ estimate: 1_250 });
    while (channelOf(node, mesh.named('decoy')).lifecycle === 'normal') await mineOnly(mesh);
    await mesh.runFor(1_000);
    const freeSat = node.node.wallet.reserve.utxos().map(({ amountSat }) => amountSat);
    expect(freeSat).toEqual([90_000n, ...Array(8).fill(9_000n)]);
    expect(await race(5)).toBe(true);
  });

  it.each(['a decoy is closed first', 'the estimate rises by a fifth'])(
    'yields nothing to small HTLCs in cheaper channels if %s',
    LONG,
    async (event) => {
      const { mesh, node, attack, holdSmall } = await besiege(['decoy', 'anchors', 'a', 'b', 'c'], [245_000n]);
      for (const name of ['a', 'b', 'c']) await holdSmall(name);
      const hasDecoy = event === 'a decoy is closed first';
      if (hasDecoy) await attack('decoy', 120_000n, 66);
      await mesh.mine(2);
      const race = await attack('anchors', 15_000_000n, 482);
      expect(node.node.risk.report().partsSat.htlcs).toBeGreaterThanOrEqual(15_000_000n);
      expect(await race(hasDecoy ? 5 : 6)).toBe(true);
    },
  );

  it('keeps its reserve while the fee for a channel with more at stake rises for four blocks', LONG, async () => {
    const { mesh, node, attack } = await besiege(['first', 'payer'], [200_000n]);
    await attack('first', 15_000_001n, 113);
    for (let each = 0; each < 3; each++) await mineOnly(mesh);
    const race = await attack('payer', 15_000_000n, 113);
    expect(node.node.risk.report().partsSat.htlcs).toBe(30_000_001n);
    while (channelOf(node, mesh.named('first')).lifecycle === 'normal') await mineOnly(mesh);
    for (let each = 0; each < 4; each++) await mineOnly(mesh);
    expect(await race(5)).toBe(true);
  });

  it('is taken back from a next hop that pads our commitment and holds it', LONG, async () => {
    const mesh = await meshOf('next hop', ['payer', 'node', 'payee'], { zeroFee: true, coinSat: 17_000_000n });
    const [payer, node, payee] = [mesh.named('payer'), mesh.named('node'), mesh.named('payee')];
    await openBetween(mesh, payer, node, 16_000_000n, 0n);
    await openBetween(mesh, node, payee, 16_000_000n, 500_000_000n);
    await withCoins(mesh, node, [forwardSat('zero-fee')]);
    const holder = new Holder(payee);
    const hash = await mesh.outcome(mesh.pay(payer, payee, 15_000_000_000n));
    await mesh.until('the HTLC is committed', () => holder.holds(hash));
    await settled(mesh, node, payee);
    const upstreamExpiry = expiryOf(payer, node);
    payee.loses = (each) => each === 'revoke_and_ack';
    await addJunk(mesh, payee, node, 114);
    payee.crash();
    await mesh.chain.setFees({ estimate: 2_500 });
    const isTakenBack = () =>
      channelOf(node, payee).data.outputs.some(
        ({ htlc, spend }) => htlc?.direction === 'offered' && spend?.by === 'us',
      );
    while (mesh.chain.height < upstreamExpiry && !isTakenBack()) await mineAbove(mesh, askedPerKw(10));
    expect(upstreamExpiry - mesh.chain.height).toBeGreaterThanOrEqual(18);
  });
});

describe('a backed HTLC within channel.max_unbacked_sat', () => {
  it('stays backed while the node enforces a smaller one behind padding', LONG, async () => {
    const { mesh, node, attack } = await besiege(['decoy', 'payer'], [104_000n]);
    await attack('decoy', 100_000n, 113);
    await mesh.mine(1);
    await attack('payer', 130_000n, 0);
    await mesh.chain.setFees({ estimate: 1_250 });
    await mineUntil(
      mesh,
      'the decoy is due',
      () => channelOf(node, mesh.named('decoy')).lifecycle !== 'normal',
      () => mineOnly(mesh),
    );
    const { anchor } = channelOf(node, mesh.named('decoy')).bump!;
    expect(node.node.sweeper.status(anchor!.outpoint)?.feeSat ?? 0n).toBeLessThanOrEqual(
      104_000n - NEEDED_SAT['zero-fee'],
    );
  });

  it('gets its padding paid, although another padded channel needs the rest of the wallet', LONG, async () => {
    const { mesh, attack } = await besiege(['decoy', 'payer'], [97_000n]);
    const race = await attack('payer', 40_000n, 113);
    await mesh.mine(1);
    await attack('decoy', 30_000n, 113);
    expect(await race(5)).toBe(true);
  });
});

describe('a node with a large wallet', () => {
  it.each([
    { format: 'zero-fee', sat: 100_000n },
    { format: 'zero-fee', sat: 5_600n },
    { format: 'anchors', sat: 200_000n },
    { format: 'anchors', sat: 9_600n },
  ] as const)('keeps $sat sat at 10 sat/vB in a $format channel, however the peer pads', LONG, async (setting) => {
    for (const junk of [0, FREE_SLOTS[setting.format]]) {
      const played = (await padAfterPreimage({ ...setting, way: 'payment', utxosSat: RICH, satPerVb: 10, junk }))!;
      expect(played.isInTime).toBe(true);
      expect(played.lostSat).toBeLessThanOrEqual(junk === 0 ? 9_000n : NEEDED_SAT[setting.format] + SWEEP_SAT);
      expect(played.lostSat).toBeLessThanOrEqual(played.shown.worstFeesSat + SWEEP_SAT);
    }
  });

  it('pays nothing for the padding if the HTLC is not worth its own claim', async () => {
    const setting = worst({ format: 'zero-fee', way: 'payment', sat: 5_400n, utxosSat: RICH, satPerVb: 10 });
    const { isInTime, lostSat } = (await padAfterPreimage(setting))!;
    expect([isInTime, lostSat]).toEqual([false, 5_400n]);
  });

  it('gives up an HTLC of 100,000 sat rather than pay more than 250,000 sat for padding', LONG, async () => {
    const setting = worst({
      format: 'anchors',
      way: 'payment',
      sat: 100_000n,
      utxosSat: RICH,
      satPerVb: 30,
      daySatPerVb: 5,
    });
    const { isInTime, lostSat, offeredSat } = (await padAfterPreimage(setting))!;
    expect([isInTime, lostSat]).toEqual([false, 100_000n]);
    expect(offeredSat).toBeLessThanOrEqual(50_000n);
  });

  it.each([
    { sat: 6_000n, pinSat: 11_700n },
    { sat: 20_000n, pinSat: 11_000n },
    { sat: 30_000n, pinSat: 11_000n },
  ])('keeps $sat sat although the peer pins its zero-fee commitment for $pinSat sat', async ({ sat, pinSat }) => {
    const pair = await pairOf('pin', true, 400_000_000n);
    const { mesh, opener: peer, accepter: node, accepterHolds } = pair;
    const hash = await hold(pair, peer, accepterHolds, sat * 1_000n);
    const race = { expiry: expiryOf(peer, node), lean: copyOf(peer, node), satPerVb: 10 };
    await pinOwnCommitment(pair, pinSat);
    await accepterHolds.answer(mesh, hash);
    expect(await raceToExpiry({ mesh, node, peer }, race)).toBe(true);
  });
});

describe('a node that cannot pay for the largest commitment', () => {
  const poor = { format: 'zero-fee', utxosSat: [20_000n], satPerVb: 5 } as const;

  // A forward may use only its peer's share of channel.max_unbacked_sat.
  const limits = [
    ['payment', 250_000n],
    ['forward', 187_500n],
  ] as const;

  it.each(limits)('refuses a %s above %s sat', async (way, sat) => {
    expect(await padAfterPreimage({ ...poor, way, sat: sat + 1n, junk: 0 })).toBeUndefined();
  });

  it.each(limits)('keeps a smaller %s of a peer that only goes offline', async (way, sat) => {
    expect(await padAfterPreimage({ ...poor, way, sat: sat - 1_000n, junk: 0 })).toMatchObject({ isInTime: true });
  });

  it('tells its owner of a refusal for a day, and takes the payment after the deposit that it names', async () => {
    const mesh = await meshOf('told', ['payer', 'node'], { policyOf: () => ({ maxAcceptedHtlcs: 483 }) });
    const [payer, node] = [mesh.named('payer'), mesh.named('node')];
    await openBetween(mesh, payer, node, 1_000_000n, 0n);
    await withCoins(mesh, node, [20_000n, 20_000n, 20_000n]);
    const refuse = async () => {
      expect(await pays(mesh, payer, node, 300_000_000n)).toBe('failed');
      await mesh.mine(1);
      return node.node.alarms.list().find(({ code }) => code === 'fee_reserve_low')?.message;
    };
    expect(await refuse()).toMatch(/has 60\u202f000 sat of the 215\u202f060 sat.*deposit at least 155\u202f740 sat/);
    for (let blocks = 0; blocks < 144; blocks++) await node.node.reserve.update();
    expect(alarms(node)).toEqual([]);
    expect(await refuse()).toBeDefined();
    mesh.chain.fund([{ script: node.node.wallet.newAddress().script, amountSat: 155_740n }]);
    await mesh.everybodySees();
    await mesh.runFor(3_600_000);
    expect([alarms(node), await pays(mesh, payer, node, 300_000_000n)]).toEqual([[], 'succeeded']);
  });

  it('needs the reserve of a zero-fee channel in one UTXO, which a withdrawal then leaves whole', async () => {
    const mesh = await meshOf('single', ['payer', 'node'], {
      zeroFee: true,
      policyOf: () => ({ maxAcceptedHtlcs: 114 }),
    });
    const [payer, node] = [mesh.named('payer'), mesh.named('node')];
    await openBetween(mesh, payer, node, 1_000_000n, 0n);
    await withCoins(mesh, node, [60_000n, 60_000n, 60_000n]);
    expect(await pays(mesh, payer, node, 300_000_000n)).toBe('failed');
    await mesh.mine(1);
    expect(node.node.alarms.list()[0]?.message).toMatch(/too small.*deposit at least 89\u202f470 sat in one payment/);
    mesh.chain.fund([{ script: node.node.wallet.newAddress().script, amountSat: 89_470n }]);
    await mesh.everybodySees();
    await mesh.runFor(3_600_000);
    const holder = new Holder(node);
    const hash = await mesh.outcome(mesh.pay(payer, node, 300_000_000n));
    await mesh.until('the HTLC is committed', () => holder.holds(hash));
    const { address } = payer.node.wallet.newAddress();
    payer.crash();
    await holder.answer(mesh, hash);
    const { wallet } = node.node;
    const send = (amountSat: bigint | 'all') =>
      wallet.dryRun(() => wallet.buildSend({ address, amountSat, feeratePerKw: 253, reference: 'it' })).transaction;
    expect(send('all').outs.flatMap(({ script, value }) => (wallet.owns(script) ? value : []))).toEqual([89_470n]);
    expect(send(70_000n).ins).toHaveLength(2);
  });

  it('has counted what a padding peer takes, and raises an alarm in time for a deposit', async () => {
    const { lostSat, shown, earlyAlarms } = (await padAfterPreimage(
      worst({ ...poor, way: 'forward', sat: 187_000n }),
    ))!;
    expect([shown.countedSat, shown.partsSat.unbacked, lostSat]).toEqual([187_000n, 187_000n, 187_000n]);
    expect(earlyAlarms).toContain('fee_reserve_low');
  });

  it.each([
    ['anchors', 20_270n],
    ['zero-fee', 29_380n],
  ])('needs less for a %s channel with fewer slots', async (format, neededSat) => {
    const policyOf = () => ({ maxAcceptedHtlcs: 30 });
    const mesh = await meshOf('slots', ['payer', 'node'], { zeroFee: format === 'zero-fee', policyOf });
    const [payer, node] = [mesh.named('payer'), mesh.named('node')];
    await openBetween(mesh, payer, node, 1_000_000n, 0n);
    await withCoins(mesh, node, [neededSat]);
    expect(node.node.reserve.neededFor(900_000_000n)).toContain(`${formatSat(neededSat)} in confirmed`);
    expect(await pays(mesh, payer, node, 900_000_000n)).toBe('succeeded');
  });
});

describe('a wallet of 200 UTXOs of 1,000 sat', () => {
  const small = {
    way: 'payment',
    utxosSat: Array<bigint>(200).fill(1_000n),
    earlierSatPerVb: 4,
    satPerVb: 10,
  } as const;

  it.each(['zero-fee', 'anchors'] as const)('does not back 900,000 sat in a %s channel', async (format) => {
    expect(await padAfterPreimage({ ...small, format, sat: 900_000n, junk: 5 })).toBeUndefined();
  });

  it('pays for a commitment with anchors, although each UTXO is worth nothing at twice the estimate', async () => {
    const played = await padAfterPreimage({ ...small, format: 'anchors', sat: 240_000n, junk: 5 });
    expect(played).toMatchObject({ isInTime: true });
  });

  it('backs a zero-fee channel only together with one UTXO that can outbid any pin', LONG, async () => {
    const play = (largeSat: bigint) =>
      padAfterPreimage(worst({ ...small, format: 'zero-fee', sat: 900_000n, utxosSat: [largeSat, ...small.utxosSat] }));
    expect(await play(89_469n)).toBeUndefined();
    expect(await play(89_470n)).toMatchObject({ isInTime: true });
  });
});
