import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { ColdAddresses } from '../../src/bitcoin/cold/cold-addresses.ts';
import { parseDescriptor } from '../../src/bitcoin/cold/descriptor.ts';
import { walletMigrations } from '../../src/bitcoin/wallet/schema.ts';
import { Wallet } from '../../src/bitcoin/wallet/wallet.ts';
import { withChannels } from '../../src/cli/lists/channel-list.ts';
import { recipientsOfFile } from '../../src/cli/lists/recipient-list.ts';
import type { Database } from '../../src/common/storage/database.ts';
import { signerLine } from '../harness/signer/line.ts';
import { newWallet, signer } from '../harness/wallet/fixtures.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const folder = mkdtempSync(join(tmpdir(), 'runnel-lists-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(text: string): string {
  const file = join(folder, 'list.csv');
  writeFileSync(file, text.replaceAll('<A>', ADDRESS));
  return file;
}

const warn = (): void => {};

describe('a list of channels that earlier releases accepted', () => {
  it.each([
    ['Bitcoin channels\nbob 100000', 100_000n],
    ['node,amount,total\nbob,100000,', 100_000n],
    ['node,amount,note\nbob,1,000,000', 1_000_000n],
    ['node;amount (BTC)\nbob;1.500', 150_000_000n],
    ['node,amount (BTC)\nbob,1.25E+00', 125_000_000n],
    ['# budget: 500 CHF\nbob,100000', 100_000n],
    ['node,capacity (MAX)\nbob,100000', 100_000n],
    ['node,amount,alias\nbob,100000,SOS', 100_000n],
  ])('%j still opens its channel', (text, amountSat) => {
    const { channels } = withChannels({ channels: [saved(text)] }, { warn });
    expect(channels).toEqual([{ nodeId: 'bob', amountSat: String(amountSat) }]);
  });

  it('may have an alias that looks like the parameter of a link', () => {
    const { channels } = withChannels({ channels: ['Bits&Sats=100000'] }, { warn });
    expect(channels).toEqual([{ nodeId: 'Bits&Sats', amountSat: '100000' }]);
  });
});

describe('a list of recipients', () => {
  it.each([
    'address,amount,memo,unit\n<A>,5000000,Invoice #12,msat',
    'name,date,memo,address,amount\nAnn,2027-01-05,Invoice #12,<A>,5000',
    '<A>,5000 # rent, March',
    'address,amount,memo\n<A>,5000,rent # paid in EUR before',
    'address,Invoice amount\n<A>,5000',
    'Adresse;Betrag (sat)\n<A>;5000',
    'address amount in sat\n<A> 5 000',
  ])('%j pays 5,000 sat', (text) => {
    expect(recipientsOfFile(saved(text), warn)).toEqual([{ address: ADDRESS, amountSat: '5000' }]);
  });

  it.each([
    ['address,amount,memo,currency\n<A>,5000,"Invoice #12",EUR', 'got "EUR"'],
    ['<A>,5000000,Invoice #12,msat', '"Invoice #12" in column 3'],
    ['address sats invoice\n<A> 600 104', 'Spaces separate only two columns'],
    ['address,amountmsat\n<A>,5000000', 'says amountmsat'],
    ['address,Amount (microBTC)\n<A>,5', 'says micro'],
    ['address,Amount (μBTC)\n<A>,5000', 'says μbtc'],
    ['address,Amount (kilosats)\n<A>,5000', 'says kilosats'],
    ['address,Amount (Msat)\n<A>,5000', 'says Msat'],
    ['address,Amount in USDT\n<A>,5000', 'says usdt'],
    ['address,amount,asset\n<A>,5000,USDT', 'got "USDT"'],
  ])('%j is refused with its cause', (text, cause) => {
    expect(() => recipientsOfFile(saved(text), warn)).toThrow(cause);
  });
});

describe("cold storage that is the Taproot account of the node's own seed", () => {
  const descriptor = parseDescriptor(newWallet().descriptors()[2]!.descriptor, 'regtest');
  const cold = { descriptor, gapLimit: 20, firstIndex: 0 };
  const open = (database: Database): Wallet =>
    new Wallet({ database, signer: signer.onchain, network: 'regtest', gapLimit: 3, reserveSat: () => 0n, cold });

  /** Returns a database as a release without Taproot left it. */
  function earlier(): Database {
    const database = openDatabase({ path: ':memory:' });
    const before = walletMigrations.findIndex(({ name }) => name === 'Taproot addresses');
    database.migrate('wallet', walletMigrations.slice(0, before));
    expect(new ColdAddresses(database, cold).isSet).toBe(true);
    return database;
  }

  it('stays cold storage after an upgrade, and the wallet leaves that account alone', () => {
    const database = earlier();
    for (const wallet of [open(database), open(database)]) {
      const script = wallet.cold.scriptFor('move')!;
      expect([wallet.cold.owns(script), wallet.owns(script)]).toEqual([true, false]);
      expect(wallet.descriptors().map(({ type }) => type)).toEqual(['p2wpkh', 'p2wpkh']);
      expect(() => wallet.newAddress('p2tr')).toThrow('is the cold storage');
    }
  });

  it('is refused if it is new, or if the wallet has had the account since', () => {
    const database = earlier();
    newWallet(database).newAddress('p2tr');
    for (const each of [database, openDatabase({ path: ':memory:' })])
      expect(() => open(each)).toThrow("got this node's own");
  });

  it("is not sent to the node as a signer's Taproot account", { tags: ['long'] }, async () => {
    const ceded = vi.spyOn(Wallet.prototype, 'hasTaproot', 'get').mockReturnValue(false);
    onTestFinished(() => ceded.mockRestore());
    const { bob } = await signerLine();
    expect(bob.node.wallet.descriptors()).toHaveLength(2);
  });
});
