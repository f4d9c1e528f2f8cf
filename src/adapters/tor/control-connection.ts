/** Speaks Tor's control protocol (control-spec, "Message format"): one command, then its reply. */
import type { Socket } from 'node:net';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { harmless } from '../../../protocols/harmless-text.ts';
import { openSocket } from '../tcp/dialer.ts';

/** The replies to this node's commands have a few hundred bytes. */
const MAX_REPLY_BYTES = 65_536;
/** A reply is lines with a status and a dash, and then one with a status and a space. */
const REPLY = /^((?:\d{3}-[^\r\n]*\r\n)*)(\d{3}) ([^\r\n]*)\r\n$/;

/** Tor has understood a command, and refuses it. */
export class ControlRefusal extends Error {}

export class ControlConnection {
  readonly #socket: Socket;
  #received = '';
  #onChange = (): void => {};

  /** `place` is an IP address with a port, or the path of a socket. */
  static async open(place: string, signal: AbortSignal): Promise<ControlConnection> {
    const address = fromHostPort(place);
    return new ControlConnection(
      await openSocket(address ? { host: address.host, port: address.port } : { path: place }, signal),
    );
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding('latin1').on('data', (text: string) => {
      this.#received += text;
      if (this.#received.length > MAX_REPLY_BYTES) this.close();
      else this.#onChange();
    });
    socket.once('close', () => this.#onChange());
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  /** Returns the lines of the reply without their status. Rejects with `ControlRefusal`, or with why there is no reply. */
  async ask(command: string, signal: AbortSignal): Promise<string[]> {
    const { promise, resolve, reject } = Promise.withResolvers<string[]>();
    const look = (): void => {
      const [whole, before = '', status, last = ''] = REPLY.exec(this.#received) ?? [];
      if (whole !== undefined) {
        this.#received = '';
        if (status === '250')
          resolve([
            ...before
              .split('\r\n')
              .slice(0, -1)
              .map((line) => line.slice(4)),
            last,
          ]);
        // The command's arguments are secrets, so only its name is told.
        else reject(new ControlRefusal(`it refuses ${command.split(' ', 1)[0]}: ${harmless(last.slice(0, 200))}`));
      } else if (!/^\d{0,3}$|^\d{3}[ -]/.test(this.#received))
        reject(new Error('the service at that address is not a Tor control port'));
      else if (signal.aborted) reject(new Error('it does not answer in time'));
      else if (!this.isOpen) reject(new Error('it has closed the connection'));
    };
    this.#onChange = look;
    signal.addEventListener('abort', look);
    this.#socket.write(`${command}\r\n`);
    look();
    try {
      return await promise;
    } finally {
      this.#onChange = () => {};
      signal.removeEventListener('abort', look);
    }
  }

  close(): void {
    this.#socket.destroy();
  }
}
