/** Gives both kinds of mesh their `network`: it checks what a test passes, and names nodes and channels. */
import { z } from 'zod';
import type { PaymentData } from '../../../machines/payment/payment.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { MAX_MSAT, sumOf, toSatFloor } from '../../../protocols/units.ts';
import { ApiError, hintOf, invalidRequest, kindOf, problemsOf } from '../../api/errors.ts';
import { pastedWord } from '../../common/input/clean.ts';
import { DEFAULT_EXPIRY_SECONDS } from '../../lightning/payments/receiving/invoice-maker.ts';
import type { PayRequest } from '../../lightning/payments/sending/payment-request.ts';
import type { TestMesh } from '../testing/test-mesh.ts';
import { amount, fields } from '../topology/fields.ts';
import { runDemand } from './demand.ts';
import { conditionsSchema, demandSchema, someMsat } from './model.ts';
import { within, type StandInNetwork } from './network.ts';
import { issueInvoice } from './payee.ts';
import { credit } from './state.ts';
import type { GraphChannel, StandIn, StandInPayment, TestNetwork } from './test-network.ts';

/** Lets the mesh run until the work is done, and until it is quiet if it can tell. */
type Complete = <Result>(work: Promise<Result>) => Promise<Result>;

const invoiceSchema = fields('an invoice', {
  amountMsat: someMsat,
  description: z.string({ error: 'expected a text' }).default(''),
  expirySeconds: z.int32({ error: 'expected a positive number of seconds' }).min(1).default(DEFAULT_EXPIRY_SECONDS),
});
const paySchema = fields('a payment', {
  invoice: z.string({ error: 'expected an invoice' }).transform((text) => pastedWord(text).replace(/^lightning:/i, '')),
  amountMsat: someMsat,
  maxFeeMsat: amount('msat', 0n, MAX_MSAT).optional(),
});

function read<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const { data, error } = schema.safeParse(input);
  if (error !== undefined) throw invalidRequest(problemsOf(error));
  return data;
}

/** The methods throw `ApiError`. */
export function networkCommands(network: StandInNetwork, complete: Complete = (work) => work): TestNetwork {
  const { keyed } = network;
  const nameOf = (node: number): string => `stand-in ${keyed.name(node)}`;

  const standIn = (node: number): StandIn => ({
    nodeId: keyed.graph.nodeId(node),
    originalId: keyed.fileId(node),
    alias: keyed.alias(node),
    get offline() {
      return network.run.conditions.isOffline(node);
    },
    capacitySat: toSatFloor(keyed.enabledCapacityMsat(node)),
    channels: () => keyed.edgesFrom(node).map(channel),
    invoice: (terms = {}) => asApiError(async () => issueInvoice(network.run, node, read(invoiceSchema, terms))),
    receivedMsat(paymentHash) {
      const receipt = network.run.state.receipts[paymentHash.toLowerCase()];
      return receipt?.payee === node ? receipt.receivedMsat : undefined;
    },
    async pay(terms) {
      const { run } = network;
      const request = read(paySchema, terms) as PayRequest;
      if (run.conditions.isOffline(node)) {
        const hint = 'choose another payer, set { offline: false }, or restart its gateway';
        throw new ApiError('unavailable', 'node_down', `${nameOf(node)} is offline`, { hint });
      }
      const paying = asApiError(() => run.payers().pay(node, request));
      return paymentOf(await complete(within(run, paying)));
    },
    set(conditions) {
      const given = read(conditionsSchema, conditions);
      if (given.offline !== undefined && network.surroundings.hasGateway(keyed.fileId(node))) {
        const hint = 'kill or restart its gateway, or cut its links';
        throw new ApiError('refused', 'is_gateway', `${nameOf(node)} is online as long as its gateway runs`, { hint });
      }
      const { nodes } = network.run.state;
      nodes[node] = { ...nodes[node], ...given };
    },
  });

  const channel = (edge: number): GraphChannel => {
    const shortChannelId = formatScid(keyed.shortChannelId(edge));
    const edgeOf = (end: string | StandIn): number => {
      const node = keyed.findNode(typeof end === 'object' ? end.nodeId : end);
      const found = keyed.edgeFrom(node, keyed.shortChannelId(edge));
      if (found === undefined)
        throw new ApiError('invalid', 'not_an_end', `${nameOf(node)} is no end of ${shortChannelId}`);
      return found;
    };
    return {
      shortChannelId,
      get nodes() {
        return [standIn(keyed.source(edge)), standIn(keyed.source(edge ^ 1))] as const;
      },
      capacitySat: toSatFloor(keyed.capacityMsat(edge)),
      balanceMsat: (end) => network.run.balances.at(edgeOf(end)),
      setBalance(end, amountMsat) {
        const { balances, state } = network.run;
        const own = edgeOf(end);
        const schema = z.object({ balanceMsat: amount('msat', 0n, balances.at(own) + balances.at(own ^ 1)) });
        const changeMsat = read(schema, { balanceMsat: amountMsat }).balanceMsat - balances.at(own);
        for (const [each, gainedMsat] of [[own, changeMsat] as const, [own ^ 1, -changeMsat] as const]) {
          balances.add(each, gainedMsat);
          credit(state.gainedMsat, keyed.source(each), gainedMsat);
        }
      },
      set(conditions) {
        const { channels } = network.run.state;
        channels[edge >> 1] = { ...channels[edge >> 1], ...read(conditionsSchema, conditions) };
      },
    };
  };

  return {
    model: network.model,
    node: (ref) => standIn(keyed.findNode(ref)),
    nodes: () => keyed.largestNodes().map(standIn),
    channel: (ref) => channel(keyed.findChannel(ref)),
    held() {
      const { relay, clock } = network.run;
      return relay.htlcs.flatMap(({ phase, paymentHash, node, amountMsat }) => {
        if (phase.name !== 'held') return [];
        const secondsLeft = Math.ceil((phase.untilMs - clock.now()) / 1_000);
        return { paymentHash: hexOf(paymentHash), node: standIn(node), amountMsat, secondsLeft };
      });
    },
    release: async () => complete(Promise.resolve(network.run.relay.release())),
    async traffic(input) {
      const [demand, { run }] = [read(demandSchema, input), network];
      return network.withoutHolds(async () => complete(within(run, runDemand(run, demand))));
    },
  };
}

const asApiError = <Result>(work: () => Promise<Result>): Promise<Result> =>
  work().catch((error: unknown) => {
    if (!(error instanceof RunnelError) || error instanceof ApiError) throw error;
    throw new ApiError(kindOf(error), error.code, error.message, { hint: hintOf(error), cause: error });
  });

const paymentOf = ({ paymentHash, amountMsat, parts, paymentPreimage, failure }: PaymentData): StandInPayment => ({
  status: paymentPreimage === undefined ? 'failed' : 'succeeded',
  paymentHash: hexOf(paymentHash),
  amountMsat,
  feeMsat: sumOf(parts.map(({ route, outcome }) => (outcome?.kind === 'succeeded' ? route.totalFeeMsat : 0n))),
  numAttempts: parts.length,
  ...(paymentPreimage && { preimage: hexOf(paymentPreimage) }),
  ...(failure && { failure: { code: failure.code, message: failure.message } }),
});

const SETTLING_STEP_MS = 250;
/** The stand-ins need at most the MPP timeout and a few latencies. A whole node may hold an HTLC for longer. */
const MAX_SETTLING_MS = 70_000;

/** Gives a mesh its `network`, and a `settle` that also ends the stand-ins' holds and waits for their HTLCs. */
export function withNetwork(mesh: TestMesh, network: StandInNetwork, commands: TestNetwork): TestMesh {
  const { settle } = mesh;
  const isBusy = (): boolean => network.run.relay.htlcs.some(({ phase }) => 'untilMs' in phase);
  const settleAll = async (): Promise<void> => {
    network.run.relay.release();
    for (let waitedMs = 0; isBusy() && waitedMs < MAX_SETTLING_MS; waitedMs += SETTLING_STEP_MS)
      await mesh.wait(SETTLING_STEP_MS);
    await settle();
  };
  return Object.assign(mesh, { network: commands, settle: () => network.withoutHolds(settleAll) });
}
