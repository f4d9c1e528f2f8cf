/** A SOCKS5 port and a control port that answer as Tor's do. They connect only to the servers that a test names. */
import { createHmac, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { ed25519 } from '@noble/curves/ed25519.js';
import { bytesToNumberLE } from '@noble/curves/utils.js';
import { fromHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { onionHostOf } from '../../../protocols/gossip/onion-address.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';

export interface SocksRequest {
  /** As `host:port`. */
  readonly target: string;
  /** Whether the host came as a name, and not as an IP address. */
  readonly isName: boolean;
  readonly credentials: string;
}

export class FakeTor {
  readonly requests: SocksRequest[] = [];
  readonly commands: string[] = [];
  /** The port on loopback that stands for each `host:port`. Onion services add theirs. */
  readonly routes = new Map<string, number>();
  /** The ways to log in, as `PROTOCOLINFO` lists them. */
  methods = 'NULL';
  password = '';
  /** Each start writes a new cookie here. */
  cookieFile: string | undefined;
  hasCircuit = true;
  /** A request waits for this before it is connected. */
  building: Promise<void> | undefined;
  /** Commands that begin so are refused. */
  refused: string | undefined;
  #cookie = randomBytes(32);
  #ports: readonly number[] = [];
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  get socks(): NodeAddress {
    return { type: 'ipv4', host: '127.0.0.1', port: this.#ports[0]! };
  }

  get control(): string {
    return `127.0.0.1:${this.#ports[1]}`;
  }

  /** The flags with which a daemon uses both ports. */
  flags(mode: 'onion' | 'strict'): string[] {
    return ['--tor-mode', mode, '--tor-socks', String(this.socks.port), '--tor-control', this.control];
  }

  /** Starts, after `stop` again on the same ports. */
  async start(): Promise<this> {
    this.#cookie = randomBytes(32);
    if (this.cookieFile !== undefined) writeFileSync(this.cookieFile, this.#cookie);
    const ports = this.#ports.length > 0 ? this.#ports : await freePorts(2);
    for (const [index, serve] of [this.#proxy, this.#command].entries()) {
      const server = createServer((socket) => void serve(this.#kept(socket)).catch(() => socket.destroy()));
      await once(server.listen(ports[index], '127.0.0.1'), 'listening');
      this.#servers.push(server);
    }
    this.#ports = this.#servers.map((server) => (server.address() as AddressInfo).port);
    return this;
  }

  async stop(): Promise<void> {
    const closed = this.#servers.splice(0).map((server) => once(server.close(), 'close'));
    for (const socket of this.#sockets) socket.destroy();
    for (const target of this.routes.keys()) if (target.includes('.onion:')) this.routes.delete(target);
    await Promise.all(closed);
  }

  #kept(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
  }

  /** RFC 1928 and 1929. A client waits for each answer, so each chunk is one message. */
  readonly #proxy = async (socket: Socket): Promise<void> => {
    const next = async (): Promise<Buffer> => ((await once(socket, 'data')) as [Buffer])[0];
    const hasLogin = (await next()).subarray(2).includes(2);
    socket.write(Buffer.of(5, hasLogin ? 2 : 0));
    const credentials = hasLogin ? (await next()).toString('latin1') : '';
    if (hasLogin) socket.write(Buffer.of(1, 0));
    const request = await next();
    const isName = request[3] === 3;
    const host = isName ? request.subarray(5, -2).toString() : request.subarray(4, -2).join('.');
    const target = `${host}:${request.readUInt16BE(request.length - 2)}`;
    this.requests.push({ target, isName, credentials });
    await this.building;
    const port = this.routes.get(target);
    const reply = (status: number): Buffer => Buffer.of(5, status, 0, 1, 0, 0, 0, 0, 0, 0);
    if (port === undefined) return void socket.end(reply(4));
    const onward = this.#kept(connect(port, '127.0.0.1'));
    await once(onward, 'connect');
    socket.write(reply(0));
    socket.on('close', () => onward.end()).pipe(onward);
    onward.on('close', () => socket.end()).pipe(socket);
  };

  readonly #command = async (socket: Socket): Promise<void> => {
    let expected: string | undefined;
    let isLoggedIn = false;
    const answer = (line: string): string => {
      const [verb, first = '', ...rest] = line.split(' ');
      if (this.refused !== undefined && line.startsWith(this.refused)) return '510 Command filtered';
      if (verb === 'PROTOCOLINFO') {
        const file = this.cookieFile === undefined ? '' : ` COOKIEFILE="${this.cookieFile}"`;
        return `250-PROTOCOLINFO 1\r\n250-AUTH METHODS=${this.methods}${file}\r\n250 OK`;
      }
      if (verb === 'AUTHCHALLENGE') {
        const nonce = randomBytes(32);
        const hash = (way: string): string =>
          createHmac('sha256', `Tor safe cookie authentication ${way} hash`)
            .update(Buffer.concat([this.#cookie, Buffer.from(rest[0]!, 'hex'), nonce]))
            .digest('hex');
        expected = hash('controller-to-server');
        return `250 AUTHCHALLENGE SERVERHASH=${hash('server-to-controller')} SERVERNONCE=${nonce.toString('hex')}`;
      }
      if (verb === 'AUTHENTICATE') {
        const plain = this.methods === 'COOKIE' ? this.#cookie : Buffer.from(this.password);
        isLoggedIn = first === (expected ?? plain.toString('hex'));
        return isLoggedIn ? '250 OK' : '515 Authentication failed';
      }
      if (!isLoggedIn) return '514 Authentication required.';
      if (verb === 'GETINFO') return `250-status/circuit-established=${Number(this.hasCircuit)}\r\n250 OK`;
      const scalar = bytesToNumberLE(Buffer.from(first.split(':')[1]!, 'base64').subarray(0, 32));
      const host = onionHostOf(ed25519.Point.BASE.multiply(scalar % ed25519.Point.Fn.ORDER).toBytes());
      for (const [port, target] of rest.map((each) => each.replace('Port=', '').split(','))) {
        this.routes.set(`${host}:${port}`, fromHostPort(target!)!.port);
        socket.once('close', () => this.routes.delete(`${host}:${port}`));
      }
      return `250-ServiceID=${host.replace('.onion', '')}\r\n250 OK`;
    };
    for await (const line of createInterface(socket)) {
      this.commands.push(line);
      socket.write(`${answer(line)}\r\n`);
    }
  };
}
