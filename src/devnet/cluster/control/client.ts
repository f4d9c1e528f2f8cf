/** The client of a cluster's control server. */
import { parseJson } from '../../../../protocols/json.ts';
import { ApiError, ConnectionError, errorOfAnswer } from '../../../api/errors.ts';
import { send } from '../../../sdk/client/transport.ts';
import { meshSchema, type Mesh } from './contract.ts';

/** The address of a control server, and its token. */
export interface ControlPlace {
  readonly url: string;
  readonly token: string;
}

/** All methods reject with `ApiError`. */
export class ControlClient {
  readonly #place: ControlPlace;

  constructor(place: ControlPlace) {
    this.#place = place;
  }

  get url(): string {
    return this.#place.url;
  }

  async mesh(signal?: AbortSignal): Promise<Mesh> {
    return meshSchema.parse(await this.request('GET', '/cluster/mesh', undefined, signal));
  }

  /** Sends a command, and returns the mesh after it. */
  async post(path: string, body: object = {}): Promise<Mesh> {
    return meshSchema.parse(await this.request('POST', path, body));
  }

  /** Returns the JSON of any route's answer. */
  async request(method: string, path: string, body?: object, signal?: AbortSignal): Promise<unknown> {
    const { url } = this.#place;
    const { status, text } = await send(
      this.#place,
      { method, path, body: body && JSON.stringify(body) },
      signal,
    ).catch((cause: unknown) => {
      if (!(cause instanceof ConnectionError)) throw cause;
      const hint = 'start one with `runnel cluster`';
      throw new ConnectionError('unreachable', url, `no cluster answers at ${url}`, { hint, cause });
    });
    if (status === 200) return parseJson(text);
    if (status !== 401) throw errorOfAnswer(url, status, parseJson(text));
    throw new ApiError('unauthorized', 'unauthorized', `the cluster at ${url} has another token`, {
      hint: 'each start makes a new one: use the link that the cluster printed last, or its folder',
    });
  }
}
