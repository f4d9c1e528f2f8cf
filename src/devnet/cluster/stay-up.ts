/** Keeps the cluster running after its first payments, and says what to try then. */
import { dirname } from 'node:path';
import { shellWord } from '../../adapters/process/shell.ts';
import { terminalQr } from '../../common/terminal-qr.ts';
import { isProvider } from '../topology/newcomers.ts';
import { labelOf } from './choices.ts';
import type { Cluster } from './cluster.ts';
import type { Dashboard } from './dashboard.ts';
import { layoutOf } from './layout.ts';
import type { ClusterOptions } from './options.ts';
import type { Sharing } from './sharing/sharing.ts';
import type { StateFolder } from './state.ts';
import type { Traffic } from './traffic.ts';

export interface StayUpOptions {
  readonly cluster: Cluster;
  readonly traffic: Traffic;
  readonly dashboard: Dashboard | undefined;
  readonly options: Pick<ClusterOptions, 'blockInterval' | 'traffic'>;
  /** Resolves when the cluster should stop. */
  readonly until: Promise<unknown>;
}

/**
 * Keeps the cluster up until it should stop, and mines blocks meanwhile. Regtest has no miners, and the user's
 * transactions need confirmations.
 */
export async function stayUp({ cluster, traffic, dashboard, options, until }: StayUpOptions): Promise<void> {
  traffic.set(options.traffic);
  const mine = (): void => {
    // Another part reports when the chain's process ends.
    cluster.chain.mine(1).catch(() => {});
  };
  // With a dashboard, its control mines.
  const timer =
    dashboard !== undefined || options.blockInterval === 0
      ? undefined
      : setInterval(mine, options.blockInterval * 1_000);
  try {
    await until;
  } finally {
    clearInterval(timer);
  }
}

/** Says how to use the cluster, for a person in a terminal. */
export function invitation({
  cluster,
  dashboard,
  options,
  state,
}: Pick<StayUpOptions, 'cluster' | 'options'> & {
  readonly dashboard: Dashboard | undefined;
  readonly state: StateFolder;
}): string {
  const { nodes, chain, tower } = cluster;
  const names = nodes.map(({ name }) => name);
  const layout = layoutOf(state.settings());
  const shop = layout.nodes.some(isProvider) ? layout.nodes.find(({ empty }) => empty === true)?.name : undefined;
  const [first = ''] = names;
  const { name: last = '', id: lastId = '' } =
    nodes.findLast(({ name, standsFor }) => name !== shop && standsFor === undefined) ?? {};
  const buying =
    shop === undefined
      ? ''
      : `  ${shop} liquidity quotes 1000000  # what LSPs ask for a channel\n  ${shop} invoice 50000             # ` +
        `${shop} began without a channel: let ${first} pay this\n`;
  const commands = names.length > 3 ? `${names.slice(0, 3).join(', ')}, …` : names.join(', ');
  const { blockInterval: seconds, traffic } = options;
  const blocks = seconds === 0 ? 'without new blocks' : `with a block every ${seconds} s`;
  const payments = traffic === 0 ? '' : ` and ${traffic} random payments a second`;
  const lessons = '  Its page Lessons plays stories step by step, such as a cheat and its punishment.\n';
  const page =
    dashboard === undefined ? '' : `  Dashboard of all nodes:  ${dashboard.link}\n${cluster.signer ? '' : lessons}\n`;
  const watching = tower === undefined ? '' : `  ${first} towers                   # and: ${tower.name} tower guests\n`;
  const foreign = nodes.find(({ implementation }) => implementation !== undefined);
  const own =
    foreign === undefined
      ? ''
      : `  ${foreign.name}-cli getinfo            # the native command line of ${labelOf(foreign)}\n`;
  const cheating =
    tower === undefined || dashboard === undefined
      ? ''
      : `  To watch ${tower.name} punish a cheater, select a channel in the dashboard's mesh, and press Cheat.\n\n`;
  const steering =
    dashboard === undefined
      ? ''
      : `\n  ${first} cluster mine 6           # \`${first} cluster --help\` lists faucet, reorg, fee spike and more`;
  return `The cluster is running, ${blocks}${payments}.

${page}${cheating}Try this in another terminal:

  PATH=${shellWord(dirname(state.commandPath(first)))}:$PATH            # adds the commands ${commands}
  ${first} overview
  ${first} channels                 # and: ${first} channel <its id>
  ${last} invoice 2500 --description coffee
  ${first} pay <the invoice>
  ${first} keysend ${lastId} 1000
  ${first} route ${lastId} 100000 --why
  ${first} close <a channel> --force
  ${first} pending                  # shows when its money is back
${buying}${watching}${own}  ${first} --help${steering}
${graphHints(cluster, dashboard !== undefined)}${failoverHints(cluster, dashboard !== undefined)}${signerHints(cluster)}${lndHints(cluster)}
${first} is short for runnel --datadir ${shellWord(state.dataDir(first))}
Logs: ${dirname(state.logPath(first))}    Chain: ${chain.url} (bitcoind's RPC; cookie in ${chain.cookieFile})
Ctrl+C stops all nodes${state.isKept ? `; start again with --keep ${shellWord(state.path)} to continue` : ' and deletes their data'}.`;
}

/** Comes last, so that the host can show the end of the terminal to the room. */
export function guestHints({ host, listenHost, share, link }: Sharing, { nodes, standby }: Cluster): string {
  const meshPorts = [...nodes, ...(standby === undefined ? [] : [standby.daemon])].map(({ options }) => options.port);
  const ports = [...meshPorts, share.chainPort, share.faucetPort].toSorted((a, b) => a - b);
  const forward =
    listenHost === host ? '' : '\nThat is not an IP address of this machine, so check that it leads here.';
  return `${process.stderr.isTTY ? `\n${terminalQr(link)}` : ''}
Guests reach this machine at ${host}, on the TCP ports ${ports.join(', ')}.${forward}
To join from another machine, run:

  runnel join ${link}
`;
}

function graphHints({ nodes, standIns }: Cluster, takesCommands: boolean): string {
  if (standIns === undefined || !takesCommands) return '';
  const name = nodes[0]?.name ?? '';
  return `
The other nodes of the graph are stand-ins:

  ${name} cluster network                         # lists the largest, and the HTLCs that they hold
  ${name} cluster network-invoice <node> 200000   # then: ${name} pay <the invoice>
  ${name} cluster network-pay <node> <invoice>
`;
}

function signerHints({ signer, nodes }: Cluster): string {
  if (signer === undefined) return '';
  const [name, datadir] = [nodes[0]?.name, `--datadir ${shellWord(signer.folder)}`];
  return `
${name}'s keys are in a validating signer, whose policy is signer.toml in its folder:

  ${name} signer status ${datadir}
  kill -9 ${signer.pid}   # ${name} cannot pay or forward until you start it again:
  ${name} signer run ${datadir}   # stop this one yourself
`;
}

function lndHints({ nodes }: Cluster): string {
  const node = nodes.find(({ servesLnd }) => servesLnd);
  if (node?.lnd === undefined) return '';
  return `
The nodes serve lnd's API. The folder lnd in each node's data folder has its certificate, macaroons and endpoints.json:

  ${node.lnd.lncli} getinfo
  ${node.name} lnd create --budget-sat 10000   # a macaroon with a budget, as an lndconnect link
`;
}

function failoverHints({ standby }: Cluster, takesCommands: boolean): string {
  if (standby === undefined) return '';
  const [node, other] = [standby.node.name, standby.daemon.name];
  const kill = takesCommands ? `${node} cluster kill ${node}` : `kill -9 ${standby.node.process.pid}`;
  const hints = [
    [`${other} getinfo`, 'shows role and lag; only the leader accepts other commands'],
    [`${node} handover`, `${other} leads at once`],
    [`${other} handover`, `${node} leads again`],
    [kill, `as in a crash: ${other} takes over after some seconds`],
    ...(takesCommands ? [[`${node} cluster restart ${node}`, 'it comes back as the standby']] : []),
  ];
  const lines = hints.map(([command = '', effect]) => `  ${command.padEnd(30)} # ${effect}\n`);
  return `\n${node} keeps its log in PostgreSQL, and ${other} follows it:\n\n${lines.join('')}`;
}
