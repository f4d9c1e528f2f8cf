/** Made by a model. Flips one bit in the bytes of a real database file, and starts the node as a daemon does. */
// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PAGE_BYTES } from '../../src/daemon/data-files.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { NodeOnFiles, type Files } from '../harness/storage/node-on-files.ts';

const DEPOSIT_SAT = 777_777n;
const TABLES = ['wallet_scripts', 'wallet_transactions', 'wallet_outputs'] as const;
type Table = (typeof TABLES)[number];

/** Returns the files of a stopped node with a deposit, and a way to find its rows in them. */
async function stoppedNode(numOthers: number) {
  const mesh = await Mesh.create({ seed: 'bytes', nodes: ['alice'], isStrict: false });
  const bob = new NodeOnFiles(mesh, 'bob');
  await bob.start({});
  const scripts = Array.from({ length: 5 }, () => bob.self.node.wallet.newAddress().script);
  const script = scripts[4]!;
  const others = Array.from({ length: numOthers }, () => ({ script: scripts[0]!, amountSat: 1_000n }));
  for (let at = 0; at < numOthers; at += 1_000) mesh.chain.fund(others.slice(at, at + 1_000));
  mesh.chain.fund([{ script, amountSat: DEPOSIT_SAT }]);
  await mesh.mine(2);
  const { database } = bob.self.node;
  const { txid } = database.get<{ txid: string }>('SELECT txid FROM wallet_outputs WHERE amount_sat = ?', DEPOSIT_SAT)!;
  const dump = () => TABLES.map((table) => bob.self.node.database.all(`SELECT * FROM ${table} ORDER BY 1, 2`));
  const pagesOf = (table: Table) => database.all<{ pageno: number }>('SELECT pageno FROM dbstat WHERE name = ?', table);
  const pages = new Map(TABLES.map((table) => [table, pagesOf(table).map(({ pageno }) => pageno)]));
  const [rows, balanceSat] = [dump(), bob.self.node.wallet.balance().confirmedSat];
  const files = await bob.stop();
  const file = files['runnel.db']!;

  /** Flips a bit at `offset` from the key of the deposit's row. A page may also hold earlier forms of that row. */
  function flipped(table: Table, offset: (at: number) => number, bit: number): Files {
    const [copy, key] = [Buffer.from(file), Buffer.from(table === 'wallet_scripts' ? script : txid)];
    for (let at = file.indexOf(key); at >= 0; at = file.indexOf(key, at + 1))
      if (pages.get(table)!.includes(Math.floor(at / PAGE_BYTES) + 1)) copy[offset(at)]! ^= 1 << bit;
    expect(copy.equals(file)).toBe(false);
    return { ...files, 'runnel.db': copy };
  }

  async function expectCorrected(damaged: Files): Promise<void> {
    await bob.start(damaged);
    const { alarms, wallet } = bob.self.node;
    const said = alarms.list().map(({ message }) => message);
    expect(wallet.balance().confirmedSat, said.join('\n')).toBe(balanceSat);
    expect(JSON.stringify(dump(), printable) === JSON.stringify(rows, printable), said.join('\n')).toBe(true);
  }

  /** Returns the place of a column's type in the header of a row that begins with a txid. */
  const typeAt = (column: number) => (at: number) => file.lastIndexOf(Uint8Array.of(0x81, 0x0d), at) + 1 + column;
  return { mesh, bob, script, flipped, expectCorrected, typeAt };
}

const printable = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

function setUp(numOthers: number) {
  let stopped: Awaited<ReturnType<typeof stoppedNode>>;
  beforeAll(async () => void (stopped = await stoppedNode(numOthers)), 300_000);
  afterAll(() => {
    stopped.bob.remove();
    stopped.mesh.end();
  });
  return () => stopped;
}

// The txid is followed by the output index (0, no bytes), the amount (3 bytes) and the address index (1 byte).
const [AMOUNT, ADDRESS_INDEX] = [(at: number) => at + 66, (at: number) => at + 67];

describe('one flipped bit in a small file is corrected', () => {
  const get = setUp(0);

  it('in the amount of a UTXO (control)', () => get().expectCorrected(get().flipped('wallet_outputs', AMOUNT, 0)));

  it('in the address index of a UTXO (control)', () =>
    get().expectCorrected(get().flipped('wallet_outputs', ADDRESS_INDEX, 0)));

  it('in the lowest bit of a letter of a txid (control)', () =>
    get().expectCorrected(get().flipped('wallet_outputs', (at) => at + 9, 0)));

  it('in the highest bit of a letter of a txid', () =>
    get().expectCorrected(get().flipped('wallet_outputs', (at) => at + 9, 7)));

  it('in the index of a watched address, which then equals that of another', () => {
    const { flipped, expectCorrected, script } = get();
    return expectCorrected(flipped('wallet_scripts', (at) => at + script.length, 0));
  });

  it('in the header of a transaction, whose conflict_height turns from NULL to 0', () =>
    get().expectCorrected(get().flipped('wallet_transactions', get().typeAt(2), 3)));

  it('in the header of a UTXO, whose is_spent turns from 0 to NULL', () =>
    get().expectCorrected(get().flipped('wallet_outputs', get().typeAt(5), 3)));
});

describe('one flipped bit in a file of over 4 MB is corrected', { timeout: 300_000 }, () => {
  const get = setUp(12_000);

  it('in the amount of a UTXO (control)', () => get().expectCorrected(get().flipped('wallet_outputs', AMOUNT, 0)));

  it('in the address index of a UTXO, which an index has too', () =>
    get().expectCorrected(get().flipped('wallet_outputs', ADDRESS_INDEX, 0)));

  it('in the txid of a UTXO', () => get().expectCorrected(get().flipped('wallet_outputs', (at) => at, 4)));
});
