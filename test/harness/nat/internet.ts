/**
 * A small Internet of network namespaces, with home routers that translate to random ports. It lives in a user
 * namespace of its own, so it needs no root, and no interface leads out of it.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { describe, onTestFinished } from 'vitest';

const env = { PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin` };
const NEW_WORLD = ['unshare', '--user', '--map-root-user', '--net'];
/** RFC 5737 keeps these addresses for examples. The first one is a gateway that drops whatever it gets. */
const PUBLIC = '203.0.113';

/** Like a home router, this gives each connection from inside a random port, and lets nothing else in. */
const NAT_RULES = `table ip home {
  chain out { type nat hook postrouting priority 100; oifname "wan" masquerade fully-random; }
  chain through { type filter hook forward priority 0; iifname "wan" ct state new drop; }
  chain own { type filter hook input priority 0; iifname "wan" drop; }
}`;

/** `describe` for tests with NATs: they are skipped, and say why, where the machine does not allow them. */
export function describeBehindNat(title: string, tests: () => void): void {
  const [program = '', ...args] = NEW_WORLD;
  const probe = `ip link add one type veth peer name two && ip link add hub type bridge && nft '${NAT_RULES}'`;
  const { status, stderr, error } = spawnSync(program, [...args, 'sh', '-c', probe], { env, encoding: 'utf8' });
  if (status === 0) return void describe(title, tests);
  const reason = error?.message ?? stderr.trim().split('\n')[0];
  describe.skip(`${title} (skipped: needs Linux, user namespaces and ./scripts/install-nftables: ${reason})`, tests);
}

/** One machine. Its processes end with the test. */
export class Host {
  readonly address: string;
  readonly #door: ChildProcess;

  private constructor(door: ChildProcess, address: string) {
    this.#door = door;
    this.address = address;
  }

  /** Makes a namespace with loopback alone, beside `world` or as a new world. */
  static async create(address: string, world?: Host): Promise<Host> {
    const door = [process.execPath, join(import.meta.dirname, 'door.mjs')];
    const command = world === undefined ? [...NEW_WORLD, ...door] : [...world.#enter, 'unshare', '--net', ...door];
    const host = new Host(start(command, ['ignore', 'inherit', 'inherit', 'ipc']), address);
    await once(host.#door, 'message');
    host.run('ip link set lo up');
    return host;
  }

  get #enter(): string[] {
    return ['nsenter', `--target=${this.#door.pid}`, '--user', '--net', '--preserve-credentials'];
  }

  /** Runs lines of the shell here, and returns their output. */
  run(...lines: readonly string[]): string {
    const [program = '', ...args] = this.#enter;
    return execFileSync(program, [...args, 'sh', '-ec', lines.join('\n')], { env, encoding: 'utf8' });
  }

  /** Starts a program here. Its standard input is a pipe that closes if the test's process ends. */
  spawn(...command: readonly string[]): ChildProcess {
    return start([...this.#enter, ...command], 'pipe');
  }

  /** Lays a cable from this host's interface `name` to the interface `wan` of another host. */
  wire(name: string, to: Host, gateway: string): void {
    this.run(`ip link add ${name} type veth peer name wan netns ${to.#door.pid}`, `ip link set ${name} up`);
    to.connect(to.address, gateway);
  }

  /** Like `wire`, with a cable that delays each packet. Many kernels lack netem, so a program carries the packets. */
  async wireSlowly(name: string, to: Host, gateway: string, delayMs: number): Promise<void> {
    const cable = this.spawn('python3', join(import.meta.dirname, 'slow-cable.py'), name, 'wan', String(delayMs));
    await once(cable.stdout!, 'data');
    this.run(`ip link set wan netns ${to.#door.pid}`, `ip link set ${name} up`);
    to.connect(to.address, gateway);
  }

  /** Gives the interface `wan` this address in place of any other. */
  connect(address: string, gateway: string): void {
    this.run('ip address flush dev wan', `ip address add ${address}/24 dev wan`, 'ip link set wan up');
    this.run(`ip route replace default via ${gateway}`);
  }

  /** Returns a port of the test's own loopback that leads to a port of this host's loopback, by default the same one. */
  async expose(inside?: number): Promise<number> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    this.#door.send({ type: 'expose', port: inside ?? port }, server);
    await once(this.#door, 'message');
    server.close();
    return port;
  }

  /** Returns a server of the test's own process that listens on a port of this host. */
  async listen(port: number): Promise<Server> {
    this.#door.send({ type: 'listen', port });
    const [, server] = (await once(this.#door, 'message')) as [unknown, Server];
    onTestFinished(() => void server.close());
    return server;
  }
}

const running = new Set<ChildProcess>();
process.once('exit', () => running.forEach((child) => child.kill('SIGKILL')));

function start([program = '', ...args]: readonly string[], stdio: StdioOptions): ChildProcess {
  const child = spawn(program, args, { env, stdio });
  const ended = once(child, 'exit');
  running.add(child);
  onTestFinished(async () => {
    running.delete(child);
    child.kill('SIGKILL');
    await ended;
  });
  return child;
}

export class Internet {
  readonly #core: Host;
  #hosts = 1;

  private constructor(core: Host) {
    this.#core = core;
  }

  /** `network` has the first three numbers of its addresses. With private ones, it is the network of one building. */
  static async create(network = PUBLIC): Promise<Internet> {
    const core = await Host.create(`${network}.1`);
    core.run('ip link add hub type bridge', `ip address add ${core.address}/24 dev hub`, 'ip link set hub up');
    // A new namespace may inherit the machine's setting, and would then answer that an address cannot be reached.
    core.run('echo 0 > /proc/sys/net/ipv4/ip_forward');
    return new Internet(core);
  }

  /** Adds a host that all others can reach, after `delayMs` in each direction. */
  async server(delayMs = 0): Promise<Host> {
    const number = ++this.#hosts;
    const gateway = this.#core.address;
    const host = await Host.create(gateway.replace(/1$/, String(number)), this.#core);
    if (delayMs === 0) this.#core.wire(`port${number}`, host, gateway);
    else await this.#core.wireSlowly(`port${number}`, host, gateway, delayMs);
    this.#core.run(`ip link set port${number} master hub`);
    return host;
  }

  /** Adds a host behind a router of its own. A dial to its address from elsewhere gets no answer. */
  async laptop(): Promise<Host> {
    const router = await this.server();
    const home = `192.168.${router.address.split('.')[3]}`;
    const laptop = await Host.create(`${home}.2`, this.#core);
    router.wire('lan', laptop, `${home}.1`);
    router.run(`ip address add ${home}.1/24 dev lan`, 'echo 1 > /proc/sys/net/ipv4/ip_forward', `nft '${NAT_RULES}'`);
    return laptop;
  }
}
