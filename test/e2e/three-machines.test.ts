/** Follows "A mesh on three machines" as it is written, with the installed package, on hosts of a private network. */
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { seedFileState } from '../../src/adapters/files/seed-file.ts';
import { ungrouped } from '../../src/common/amounts.ts';
import { encodeInvitation, readInvitation } from '../../src/common/input/invitation.ts';
import { repo } from '../harness/cluster/programs.ts';
import { patternOf } from '../harness/docs/reader.ts';
import { describeBehindNat, Internet } from '../harness/nat/internet.ts';
import { installPackage, Machine } from '../harness/nat/machine.ts';
import { PATIENCE } from '../harness/nat/programs.ts';

const NETWORK = '10.7.0';
const DELAY_MS = 50;
/** Peers give up on a silent node after 40 seconds. */
const SLEEP_MS = 45_000;
/** A reader is slower than this test, so these commands may be repeated until the gossip has spread. */
const REPEATABLE = /^runnel (pay|keysend)/;
const SLOWLY = { ...PATIENCE, interval: 2_000 };

async function followGuide(machines: Readonly<Record<string, Machine>>): Promise<void> {
  const steps = [
    ...readFileSync(join(repo, 'docs/devnet/three-machines.md'), 'utf8').matchAll(/^```console\n([^]*?)^```/gm),
  ]
    .flatMap(([, block = '']) => block.split(/^(?=\w+\$ )/m))
    .map((text) => text.trimEnd().split('\n'));
  const known = new Map<string, string>();
  for (const [first = '', ...lines] of steps) {
    const [, name = '', written = ''] = /^(\w+)\$ (.*)$/.exec(first) ?? [];
    const command = written.replace(/<[^<>]+>/g, (key) => known.get(key) ?? expect.fail(`${key} is not known yet`));
    const expectLines = (output: string): void => {
      let rest = ungrouped(output);
      for (const line of lines.filter((each) => each !== '…')) {
        const match = patternOf(line).exec(rest) ?? expect.fail(`\`${first}\` does not print "${line}":\n${output}`);
        rest = rest.slice(match.index + match[0].length);
        const [key] = /<[^<>]+>/.exec(line) ?? [];
        if (key !== undefined) known.set(key, match[1]!);
      }
    };
    const machine = machines[name]!;
    if (command.startsWith('runnel cluster --')) {
      const { text } = machine.start(`exec ${command}`);
      await vi.waitFor(() => expectLines(text()), PATIENCE);
    } else if (command.startsWith('runnel pay')) {
      // An invoice can be paid only once, and must take the route that the page shows.
      const { nodeId } = await machines['june']!.json('runnel getinfo');
      await expect.poll(() => machine.run(`runnel route ${nodeId} 2500`), SLOWLY).toContain('hana');
      expectLines(await machine.run(command));
    } else if (REPEATABLE.test(command)) await vi.waitFor(async () => expectLines(await machine.run(command)), SLOWLY);
    else expectLines(await machine.run(command));
  }
}

describeBehindNat('a shared cluster', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-installed-'));
  let bin: string;
  beforeAll(() => void (bin = installPackage(folder)));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('the guide works with NATs and latency, and guests return after a sleep or a change of address', async () => {
    const network = await Internet.create(NETWORK);
    const [hana, ivan, june, kim] = [
      new Machine(await network.server(), bin),
      new Machine(await network.server(DELAY_MS), bin),
      new Machine(await network.laptop(), bin),
      new Machine(await network.laptop(), bin),
    ];
    await followGuide({ hana, ivan, june, kim });

    const peersOfKim = (await kim.json('runnel peers')).peers;
    expect(peersOfKim.find(({ alias }: { alias: string }) => alias === 'june')).toHaveProperty('relay');
    const aliases = (await kim.json('runnel graph')).nodes.map(({ alias }: { alias: string }) => alias);
    expect(aliases).toEqual(expect.arrayContaining(['hana', 'ivan', 'june', 'kim']));

    const suggested = (await kim.json('runnel suggest 500000')).peers.map(({ alias }: { alias: string }) => alias);
    expect(suggested).toEqual([expect.stringMatching(/^(hana|ivan)$/)]);

    const pays = (payer: Machine, payee: string): Promise<unknown> =>
      vi.waitFor(() => payer.run(`runnel keysend ${payee} 100 --timeout 5`), SLOWLY);
    for (const [sleeper, name, payer] of [
      [june, 'june', ivan],
      [hana, 'hana', ivan],
    ] as const) {
      process.kill(sleeper.daemonPid, 'SIGSTOP');
      await sleep(SLEEP_MS);
      const { peers } = await (sleeper === june ? hana : ivan).json('runnel peers');
      expect(peers).toContainEqual(expect.objectContaining({ alias: name, connected: false }));
      process.kill(sleeper.daemonPid, 'SIGCONT');
      await pays(payer, name);
      await pays(sleeper, 'ivan');
    }

    ivan.host.connect(`${NETWORK}.200`, `${NETWORK}.1`);
    await pays(june, 'ivan');
    await pays(ivan, 'june');
    const home = june.host.address.replace(/2$/, '');
    june.host.connect(`${home}77`, `${home}1`);
    await pays(ivan, 'june');
    await pays(june, 'kim');
  });

  it('opens only its mesh, chain and faucet, and `join` says what is at fault', async () => {
    const network = await Internet.create(NETWORK);
    const [hana, ivan] = [new Machine(await network.server(), bin), new Machine(await network.laptop(), bin)];
    const open = (): string[] =>
      hana.host
        .run('ss --listening --tcp --udp --numeric --no-header')
        .trim()
        .split('\n')
        .flatMap((line) => line.split(/ +/)[4] ?? [])
        .filter((address) => !address.startsWith('127.0.0.1:'))
        .toSorted();
    const flags = '--nodes 2 --payments 0 --tower --lnd-api --base-port 20000';
    const closed = hana.start(`exec runnel cluster ${flags} --keep kept`);
    await expect.poll(closed.text, PATIENCE).toContain('Ctrl+C stops');
    expect(open()).toEqual([]);
    expect(await hana.run('kept/bin/alice invite', 1)).toContain('start the cluster with --share');
    await hana.run('pkill -INT -f -- "--base-port 2000[0]"');
    await closed.ended;

    const link = await hana.share(`${flags} --keep kept`);
    expect(open()).toEqual([20_000, 20_003, 20_303, 20_304].map((port) => `${hana.host.address}:${port}`));
    const invitation = readInvitation(link);
    const failure = (change: object, status = 3): Promise<string> =>
      ivan.run(
        `runnel join ${encodeInvitation({ ...invitation, cluster: { ...invitation.cluster!, ...change } })}`,
        status,
      );
    expect(await failure({ host: `${NETWORK}.99` })).toContain('the address is at fault');
    expect(await failure({ faucetPort: 20_305 })).toContain('the port is at fault');
    expect(await failure({ faucetPort: 20_303, chainPort: 20_304 })).toContain('the port is at fault');
    expect(await failure({ secret: '00'.repeat(12) }, 4)).toContain('the secret is at fault');
    hana.host.run(`nft 'table ip wall { chain in { type filter hook input priority 0; tcp dport 20303 drop; }; }'`);
    expect(await failure({})).toContain('a firewall must let TCP port 20303 through');
    hana.host.run('nft flush table ip wall', `nft 'add rule ip wall in iifname "wan" tcp dport { 20000, 20003 } drop'`);
    expect(await ivan.run(`runnel join ${link} --alias ivan`, 3)).toContain('a firewall must let TCP port 2000');
    hana.host.run('nft delete table ip wall');
    expect(await ivan.run(`runnel join ${link.slice(0, -5)}`, 2)).toContain('the link is cut off');
    expect(readdirSync(ivan.home)).toEqual([]);

    await ivan.run('echo correct horse > passphrase');
    const seedFlags = '--passphrase-file passphrase --words-out words';
    const interrupted = ivan.start(`exec runnel join ${link} --alias ivan ${seedFlags}`);
    await expect.poll(interrupted.text, { ...PATIENCE, interval: 10 }).toContain('of play money');
    await ivan.run('pkill -KILL -f "runnel joi[n]"');
    await ivan.run(`runnel join "<${link.slice(0, 40)}\n> ${link.slice(40)}>"`);
    await ivan.run('runnel stop; runnel join; test -s words');
    expect(seedFileState(join(ivan.home, '.runnel'))).toBe('encrypted');
    expect((await ivan.json('runnel channels')).channels).toHaveLength(1);
    expect(Number((await ivan.json('runnel balance')).onchain.confirmedSat)).toBeLessThan(4_000_000);
    expect(await hana.run('runnel cluster warp 1d', 1)).toContain('a cluster with guests cannot do that');
    await hana.run('runnel cluster snapshot');
    expect(await hana.run('runnel cluster revert', 1)).toContain('a cluster with guests cannot do that');
    await vi.waitFor(() => ivan.run('runnel keysend bob 1000'), SLOWLY);

    await hana.run('pkill -INT -f -- "--base-port 2000[0]"');
    await expect.poll(open, PATIENCE).toEqual([]);
    expect(await hana.share('--keep kept --base-port 20000')).toBe(link);
    await vi.waitFor(() => hana.run('kept/bin/alice keysend ivan 1000'), SLOWLY);

    const [{ alias: peer }] = (await ivan.json('runnel channels')).channels;
    await hana.run(`runnel cluster stop ${peer}`);
    expect(await ivan.run('runnel join')).toContain('the node needs another channel');
    await ivan.run(`runnel keysend ${peer === 'bob' ? 'alice' : 'bob'} 1000`);
  });

  it('keeps its cut links under a host name, and plays a lesson while a guest is offline', async () => {
    const network = await Internet.create(NETWORK);
    const hana = new Machine(await network.server(), bin);
    // The resolver turns this name into the machine's address, without any name service.
    const name = `0x0a.7.0.${hana.host.address.split('.')[3]}`;
    await hana.run(`runnel join ${await hana.share(`${name} --payments 0 --keep kept`)}; runnel stop`);
    await hana.run('runnel cluster cut alice bob');
    await sleep(20_000);
    const { peers } = await hana.json('kept/bin/alice peers');
    expect(peers).toContainEqual(expect.objectContaining({ alias: 'bob', connected: false }));
    await hana.run('runnel cluster mend alice bob; runnel cluster lesson payment --step-seconds 0');
  });

  it('takes 30 guests at once, and each pays another', async () => {
    const network = await Internet.create(NETWORK);
    const link = await new Machine(await network.server(), bin).share();
    const hosts = [await network.server(), await network.server(DELAY_MS), await network.laptop()];
    const guests = Array.from({ length: 30 }, (_, index) => new Machine(hosts[index % hosts.length]!, bin));
    const joined = await Promise.all(
      guests.map((guest) => guest.json(`RUNNEL_DIR=~/.runnel runnel join ${link} --alias guest`)),
    );
    const names = joined.map(({ alias }) => alias);
    expect(new Set(names).size).toBe(30);
    for (const [index, guest] of guests.entries())
      await vi.waitFor(() => guest.run(`runnel keysend ${names[(index + 1) % 30]} 1000`), SLOWLY);
  });
});
