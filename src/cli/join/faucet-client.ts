/** Calls the faucet of a shared cluster. Its answers are as untrusted as the link. */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import type { z } from 'zod';
import type { Dialer } from '../../adapters/tcp/dialer.ts';
import { errorBody } from '../../api/error-body.ts';
import { errorKinds } from '../../api/errors.ts';
import type { ClusterAccess } from '../../common/input/invitation.ts';
import {
  MAX_BODY_BYTES,
  fundsOutput,
  nameOutput,
  welcomeOutput,
  type fundsInput,
  type nameInput,
} from '../../devnet/cluster/sharing/contract.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { reachOf, unreachable } from './reach.ts';

const CALL_MS = 60_000;

export class FaucetClient {
  readonly #access: ClusterAccess;
  readonly #dialer: Dialer;

  constructor(access: ClusterAccess, dialer: Dialer) {
    this.#access = access;
    this.#dialer = dialer;
  }

  /** Also checks the address, the ports and the secret. Throws `NotDoneError`. */
  async welcome(): Promise<z.output<typeof welcomeOutput>> {
    const { host, faucetPort, chainPort } = this.#access;
    const [faucet, chain] = await Promise.all([
      reachOf(this.#dialer, { host, port: faucetPort }),
      reachOf(this.#dialer, { host, port: chainPort }),
    ]);
    if (faucet !== 'open') throw unreachable("the cluster's faucet", { host, port: faucetPort }, faucet, [chain]);
    if (chain !== 'open') throw unreachable("the cluster's chain", { host, port: chainPort }, chain, [faucet]);
    return this.#call('/welcome', {}, welcomeOutput);
  }

  name(input: z.input<typeof nameInput>): Promise<z.output<typeof nameOutput>> {
    return this.#call('/name', input, nameOutput);
  }

  /** Resolves with undefined if a later call may succeed. The faucet has answered before, so silence counts as that. */
  async funds(input: z.input<typeof fundsInput>): Promise<z.output<typeof fundsOutput> | undefined> {
    return this.#call('/funds', input, fundsOutput).catch((error: unknown) => {
      if (error instanceof NotDoneError && ['cluster_busy', 'wrong_port'].includes(error.code)) return undefined;
      throw error;
    });
  }

  async #call<Schema extends z.ZodType>(path: string, input: object, schema: Schema): Promise<z.output<Schema>> {
    const { host, faucetPort } = this.#access;
    const { status, body } = await this.#post(path, input).catch(() => ({ status: undefined, body: undefined }));
    const answer = schema.safeParse(body).data;
    if (status === 200 && answer !== undefined) return answer;
    const refusal = errorBody.safeParse(body).data;
    if (refusal === undefined) {
      const message = `the port is at fault: ${host}:${faucetPort} does not answer as a cluster's faucet does`;
      throw new NotDoneError(exitStatus.unreachable, 'wrong_port', message, 'try again, or ask for a new link');
    }
    if (status === errorKinds.unauthorized) {
      const message = `the secret is at fault: the cluster at ${host} does not accept the one in this link`;
      const hint = 'the link is probably that of an earlier cluster: ask for the current one';
      throw new NotDoneError(exitStatus.unauthorized, 'wrong_secret', message, hint);
    }
    // The faucet's hint is left out, since it could tell the user to run any command.
    const code = status === errorKinds.conflict ? 'cluster_busy' : 'faucet_refused';
    const message = `the faucet refused: ${JSON.stringify(refusal.message.slice(0, 200))}`;
    throw new NotDoneError(
      exitStatus.failed,
      code,
      message,
      "tell the cluster's host, and then run `runnel join` again",
    );
  }

  async #post(path: string, input: object): Promise<{ readonly status: number | undefined; readonly body: unknown }> {
    const { host, faucetPort: port, secret } = this.#access;
    const signal = AbortSignal.timeout(CALL_MS);
    const socket = await this.#dialer.dial({ host, port }, { signal });
    try {
      const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
      const call = request({ host, port, path, method: 'POST', headers, signal, createConnection: () => socket });
      const [response] = (await once(call.end(JSON.stringify(input)), 'response')) as [IncomingMessage];
      call.on('error', () => {});
      let text = '';
      for await (const chunk of response.setEncoding('utf8'))
        if ((text += String(chunk)).length > MAX_BODY_BYTES) throw new RangeError('the answer is too long');
      return { status: response.statusCode, body: JSON.parse(text) };
    } finally {
      socket.destroy();
    }
  }
}
