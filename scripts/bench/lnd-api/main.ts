/** Measures payments a second through lnd's gRPC API, beside Runnel's own API on the same nodes, and beside lnd. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { certificatePath, macaroonPath, readEndpoints } from '../../../src/adapters/lnd/folder.ts';
import { CONFIG_FILE } from '../../../src/daemon/config/config.ts';
import { keepPaying, perSecond, SMALL, type Load, type Outcome } from '../payments/load.ts';
import { withLines } from '../payments/nodes/lines.ts';
import type { Contender, Member } from '../payments/nodes/member.ts';
import { findOther } from '../payments/nodes/others.ts';
import { runnelIn } from '../payments/nodes/runnel.ts';
import { payInvoice, type Till } from '../payments/till.ts';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { median, sum, table } from '../shared/figures.ts';
import { meter, usageOfFamily } from '../shared/usage.ts';
import { grpcTill } from './grpc-till.ts';

const WARM_UP = { payments: 5_000, seconds: 20 };
const ROUND = { seconds: 5 };

interface Way {
  readonly title: string;
  readonly members: readonly Member[];
  readonly tills: readonly Till[];
  readonly load: Load;
}

/** `cpuMs` is that of the nodes, and that of this process. */
async function run({ members, tills, load }: Way, until: typeof ROUND): Promise<Outcome & { cpuMs: number[] }> {
  const [payer, payee] = tills as [Till, Till];
  const [nodes, client] = [members.map(({ process }) => meter(process.pid, usageOfFamily)), meter(process.pid)];
  const outcome = await keepPaying(load, until, async () => (await payInvoice(payer, payee, load)).failure);
  return { ...outcome, cpuMs: [sum(nodes.map((read) => read().cpuMs)), client().cpuMs] };
}

const ofRunnel = ({ dataDir }: Member): Till =>
  grpcTill(readEndpoints(dataDir).grpc ?? '', certificatePath(dataDir), macaroonPath(dataDir, 'regtest', 'admin'));
const ofLnd = ({ dataDir, grpcPort }: Member): Till => grpcTill(`127.0.0.1:${grpcPort}`, join(dataDir, 'tls.cert'), '');

const rounds = countArgument(process.argv[2], 5, 'a number of rounds');
const plain = (await runnelIn('.', 'Runnel')) ?? refuseArgument('a checkout that has been built', '.');
const runnel: Contender = {
  ...plain,
  start(seat) {
    writeFileSync(join(seat.dataDir, CONFIG_FILE), '[lnd]\ngrpc_listen = 0\n');
    return plain.start(seat);
  },
};
const lnd = findOther('lnd');
if (lnd === undefined) console.log('lnd is left out, since it or bitcoind is not installed.');
const plans = [runnel, ...(lnd === undefined ? [] : [lnd])].map((each) => ({
  title: each.title,
  contenders: [each, each],
}));

await withLines(plans, {}, async ([{ members: own } = { members: [] }, other]) => {
  const tills = own.map(({ till }) => till);
  const ways: Way[] = [
    { title: "Runnel, lnd's gRPC API", members: own, tills: own.map(ofRunnel), load: SMALL },
    { title: 'Runnel, its stream of calls', members: own, tills, load: SMALL },
    { title: 'Runnel, its HTTP API', members: own, tills, load: { ...SMALL, isByHttp: true } },
    ...(other ? [{ title: 'lnd, gRPC', members: other.members, tills: other.members.map(ofLnd), load: SMALL }] : []),
  ];
  console.error('warming up');
  for (const way of ways) await run(way, way.members === own ? WARM_UP : ROUND);
  const outcomes = new Map(ways.map((way) => [way, [] as Awaited<ReturnType<typeof run>>[]]));
  for (let round = 0; round < rounds; round++) {
    console.error(`round ${round + 1} of ${rounds}`);
    const first = round % ways.length;
    for (const way of [...ways.slice(first), ...ways.slice(0, first)]) outcomes.get(way)?.push(await run(way, ROUND));
  }
  const rates = [...outcomes.values()].map((all) => median(all.map(perSecond)));
  const rows = [...outcomes].map(([{ title }, all], place) => {
    const count = sum(all.map(({ latenciesMs }) => latenciesMs.length));
    return [
      title,
      (rates[place] ?? 0).toFixed(0),
      all.map((outcome) => perSecond(outcome).toFixed(0)).join(' '),
      ...[0, 1].map((who) => (sum(all.map(({ cpuMs }) => cpuMs[who] ?? 0)) / count).toFixed(2)),
      String(all.flatMap(({ failures }) => failures).length),
    ];
  });
  console.log(table([['100 at once', 'a second', 'each round', 'CPU ms, nodes', 'CPU ms, client', 'failed'], ...rows]));
  const [grpc = 0, ...others] = rates;
  const ratios = others.map((rate, place) => `${(grpc / rate).toFixed(2)} times "${ways[place + 1]?.title}"`);
  console.log(`\nThe first row is ${ratios.join(', ')}.\nThe goals are 0.85 times Runnel's own API, and 5 times lnd.`);
  if (rows.some((row) => row.at(-1) !== '0')) process.exitCode = 1;
});
