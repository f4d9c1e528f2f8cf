/** Sends a node's dials to other nodes of its test cluster through the cluster's proxy, which delays or cuts them. */
import { existsSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { z } from 'zod';
import { isThisMachine } from '../../common/runtime/ip-address.ts';

/** The file is read at this interval while a direct connection stands, and at each dial. */
export const DETOURS_POLL_MS = 100;
/** A connection to the proxy begins with the port that was meant, as a big-endian number. */
export const DETOUR_HEADER_BYTES = 2;

const port = z.int().min(1).max(65_535);
const fileSchema = z.object({ proxyPort: port, ports: z.array(port) });
/** These ports of this machine are reached only by way of `proxyPort`. Without a file, all are reached directly. */
export type DetoursFile = z.output<typeof fileSchema>;

/**
 * Works on sockets, beneath both transports. So it does not matter how a node has learned an address, nor which of its
 * parts dials, and the node remembers the peer's own address.
 */
export class Detours {
  readonly #path: string;
  readonly #ownHosts: readonly string[];
  /** The direct connections to this machine, with their ports. */
  readonly #direct = new Map<Socket, number>();
  #poll: NodeJS.Timeout | undefined;

  /** `ownHosts` are the other names of this machine, which the nodes of a shared cluster announce. */
  constructor(path: string, ownHosts: readonly string[] = []) {
    this.#path = path;
    this.#ownHosts = ownHosts;
  }

  /** Returns a socket to an address. `open` connects to the host and port that it is given. */
  async dial(host: string, port: number, open: (host: string, port: number) => Promise<Socket>): Promise<Socket> {
    if (host !== 'localhost' && !isThisMachine(host) && !this.#ownHosts.includes(host)) return open(host, port);
    const file = this.#read();
    if (file?.ports.includes(port) !== true) return this.#watched(await open(host, port), port);
    const socket = await open('127.0.0.1', file.proxyPort);
    const header = Buffer.alloc(DETOUR_HEADER_BYTES);
    header.writeUInt16BE(port);
    socket.write(header);
    return socket;
  }

  #watched(socket: Socket, port: number): Socket {
    this.#direct.set(socket, port);
    this.#poll ??= setInterval(() => this.#endBypasses(), DETOURS_POLL_MS).unref();
    return socket.once('close', () => {
      this.#direct.delete(socket);
      if (this.#direct.size > 0) return;
      clearInterval(this.#poll);
      this.#poll = undefined;
    });
  }

  /** Ends the direct connections to ports that have got a detour since. */
  #endBypasses(): void {
    const ports = this.#read()?.ports ?? [];
    for (const [socket, port] of this.#direct) if (ports.includes(port)) socket.destroy();
  }

  #read(): DetoursFile | undefined {
    if (!existsSync(this.#path)) return undefined;
    try {
      return fileSchema.parse(JSON.parse(readFileSync(this.#path, 'utf8')));
    } catch {
      // The cluster replaces the file whole, so it fails to be read only while the cluster deletes it.
      return undefined;
    }
  }
}
