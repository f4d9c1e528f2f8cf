import { describe, expect, it } from 'vitest';
import {
  MAX_JUSTICES,
  MAX_OFFER_BLOCKS,
  stepClientBreach,
  type ClientBreachData,
  type Justice,
} from '../../../../machines/tower/client-breach.machine.ts';

const txid = new Uint8Array(32);
const justice = (feeratePerKw: number, outputIndexes = [0]): Justice => ({ feeratePerKw, raw: txid, outputIndexes });
const found: ClientBreachData = {
  txid,
  height: 100,
  outputIndex: 0,
  amountSat: 1n,
  deadline: 244,
  justices: [],
  spends: [],
};

const offered = (data: ClientBreachData, feeratePerKw: number): number[] =>
  stepClientBreach('offered', data, { type: 'feerateKnown', feeratePerKw }).effects.map(
    (each) => each.justice.feeratePerKw,
  );

describe("a guest's match", () => {
  it('does not go back to a cheaper transaction when fees fall', () => {
    const justices = [justice(1_000), justice(5_000)];
    expect(offered({ ...found, justices }, 253)).toEqual([1_000]);
    expect(offered({ ...found, justices, offered: justice(5_000) }, 253)).toEqual([5_000]);
  });

  it("leaves out a transaction that needs the guest's own output once a block has spent that", () => {
    const spends = [{ outputIndex: 1, txid, height: 101, isPenalty: false }];
    expect(offered({ ...found, spends, justices: [justice(1_000), justice(5_000, [0, 1])] }, 5_000)).toEqual([1_000]);
    expect(offered({ ...found, spends, justices: [justice(5_000, [0, 1])] }, 5_000)).toEqual([]);
  });

  it('keeps each feerate once, and at most 16', () => {
    let data = found;
    for (let count = 0; count < 4 * MAX_JUSTICES; count++)
      ({ data } = stepClientBreach('found', data, { type: 'blobOpened', justice: justice(1_000 + (count >> 1)) }));
    expect(data.justices.map(({ feeratePerKw }) => feeratePerKw - 1_000)).toEqual([...Array(MAX_JUSTICES).keys()]);
  });

  it('is dropped when no block has spent the output for 4,032 blocks', () => {
    const stateAt = (height: number) =>
      stepClientBreach('offered', found, { type: 'chainChanged', height, irrevocableHeight: height - 99, spends: [] })
        .state;
    expect([stateAt(99 + MAX_OFFER_BLOCKS), stateAt(100 + MAX_OFFER_BLOCKS)]).toEqual(['offered', 'dropped']);
  });
});
