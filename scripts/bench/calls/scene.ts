/** Calls the measured node as its servers do, and makes the things that a call needs. */
import { create, toBinary, type Message } from '@bufbuild/protobuf';
import { hexOf } from '../../../protocols/hex.ts';
import { Answerer } from '../../../src/api/answerer.ts';
import { jsonBytes, longListsOf, sliced } from '../../../src/api/long-lists.ts';
import { Hangup } from '../../../src/common/hangup.ts';
import { apiOf } from '../../../src/daemon/daemon-api.ts';
import { examine } from '../../../src/daemon/doctor/examine.ts';
import { NodeMetrics } from '../../../src/daemon/node-metrics.ts';
import { noTowerApi } from '../../../src/daemon/tower-api.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import {
  contract,
  type Api,
  type Contract,
  type Input,
  type MethodName,
  type Output,
} from '../../../src/features/all/contract.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { ownerMacaroon } from '../../../src/features/lnd/macaroon-format.ts';
import type { Served } from '../../../src/features/lnd/method.ts';
import { newMacaroon } from '../../../src/features/lnd/new-macaroon.ts';
import { responseText } from '../../../src/features/lnd/serving/rest-mapping.ts';
import { LndService } from '../../../src/features/lnd/serving/service.ts';
import type { Site } from './site.ts';

const OWNER_KEY = new Uint8Array(32).fill(1);
/** A stream of lnd's API is left open for this long, on the virtual clock. */
const STREAM_MS = 3_000;

export class Scene {
  readonly site: Site;
  readonly #api: Api;
  readonly #answerer: Answerer<Contract>;
  readonly #lnd: LndService;
  readonly #metrics = new NodeMetrics({ hasOwnProcess: false });
  readonly #spare: string[];
  #count = 0;

  constructor(site: Site) {
    this.site = site;
    const { node } = site.self;
    const { events, clock, logger } = node.options;
    const api = { ...nodeApi(node), ...noTowerApi };
    this.#lnd = new LndService({ node, api, up: Promise.resolve(), ownerKey: OWNER_KEY });
    const endpoints = { grpc: 'localhost:10009', rest: 'localhost:8080', cert: '' };
    this.#api = apiOf(
      { api, startup: async () => undefined },
      {
        version: '0.0.0',
        logger: Object.assign(logger, { level: 'info' }),
        examine,
        createmacaroon: async (input) => newMacaroon(this.#lnd, endpoints, input),
        setLogLevel() {},
        place: () => ({ apiPort: 0 }),
        stop() {},
      },
    );
    this.#answerer = new Answerer(contract, this.#api, events, clock);
    this.#spare = [...node.channels.all()]
      .filter(({ isUsable, nodeId }) => isUsable && nodeId !== site.partner.nodeId)
      .map(({ data }) => hexOf(data.channelId ?? new Uint8Array()));
  }

  /** Returns a number that no earlier call has returned. */
  next(): number {
    return ++this.#count;
  }

  /** Returns an open channel that no earlier call has returned. */
  spareChannel(): string {
    return this.#spare.pop() ?? '';
  }

  /** Prepares a measured call by another call, by default of the measured node. */
  ask<Name extends MethodName>(name: Name, input: Input<Name>, at?: MeshNode): Promise<Output<Name>> {
    const api = (at === undefined ? this.#api : nodeApi(at.node)) as Record<Name, (input: unknown) => Promise<never>>;
    return this.site.mesh.outcome(api[name](input));
  }

  async call(name: MethodName, json: unknown): Promise<void> {
    const output = await this.#answerer.answer({ name, json, caller: undefined, hangup: new Hangup() });
    if (longListsOf(output).length === 0) JSON.stringify(output);
    else await sliced(jsonBytes(output as object));
  }

  async scrape(): Promise<void> {
    await this.#metrics.scrape(this.site.self.node);
  }

  /** Without a request, a stream of requests stays empty. */
  async callLnd(served: Served, request: object | undefined, isJson: boolean): Promise<void> {
    const { input, output, methodKind } = served.method;
    const hangup = new Hangup();
    if (methodKind !== 'unary') this.site.mesh.clock.setTimer(STREAM_MS, () => hangup.announce());
    await this.#lnd.serve(served, {
      macaroon: hexOf(ownerMacaroon(OWNER_KEY)),
      hangup,
      checkCaveat() {},
      async *read() {
        if (request !== undefined) yield create(input, request as Message);
      },
      ...(isJson && { isJson }),
      async send(response) {
        if (response instanceof Uint8Array) return;
        if (isJson) responseText(served, response);
        else toBinary(output, response);
      },
    });
  }
}
