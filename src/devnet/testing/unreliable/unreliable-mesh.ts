/** Gives a mesh whose nodes fail their apps as nodes in production do. */
import { createClient } from '../../../sdk/client/client.ts';
import { withLndAccess } from '../lnd-access.ts';
import type { TestMesh, TestNode } from '../test-mesh.ts';
import { FaultDice, planOf, type FaultPlan, type Unreliable } from './faults.ts';
import { NodeFaults } from './node-faults.ts';
import { startProxy, type Proxy as NodeProxy } from './proxy.ts';

export interface ReliableNodes {
  /** Returns a node without the faults of `unreliable`, for the test's own calls. */
  reliable(name: string): TestNode;
}

interface Front {
  readonly faults: NodeFaults;
  readonly proxy: NodeProxy;
  readonly node: TestNode;
}

/** Checks the options, then starts a mesh whose faults last until it stops. */
export async function withFaults(unreliable: Unreliable, start: () => Promise<TestMesh>): Promise<TestMesh> {
  const plan = planOf(unreliable);
  const mesh = await UnreliableMesh.of(await start(), plan);
  mesh.begin('mesh');
  return mesh.view;
}

/** Puts a proxy in front of the nodes that are to fail. The proxies keep their URLs from test to test. */
export class UnreliableMesh {
  /** This is the mesh as a test gets it: its clients and URLs lead through the proxies. */
  readonly view: TestMesh & ReliableNodes;
  readonly #mesh: TestMesh;
  readonly #plan: FaultPlan | undefined;
  readonly #fronts = new Map<string, Front>();
  /** Each fault happened after so many lines of the mesh's own story. */
  #told: { readonly after: number; readonly line: string }[] = [];
  #stopped: Promise<void> | undefined;

  private constructor(mesh: TestMesh, plan: FaultPlan | undefined) {
    this.#mesh = mesh;
    this.#plan = plan;
    const shown = (node: TestNode): TestNode => this.#fronts.get(node.name)?.node ?? node;
    const own: Record<PropertyKey, unknown> = {
      node: (name: string) => shown(mesh.node(name)),
      reliable: (name: string) => mesh.node(name),
      story: () => this.#story(),
      stop: () => this.stop(),
    };
    this.view = new Proxy(mesh, {
      get: (target, key) => {
        if (Object.hasOwn(own, key)) return own[key];
        if (key === 'nodes') return mesh.nodes.map(shown);
        const value: unknown = Reflect.get(target, key);
        const front = typeof key === 'string' && typeof value === 'object' ? this.#fronts.get(key) : undefined;
        return front?.node ?? value;
      },
    }) as TestMesh & ReliableNodes;
  }

  /** Takes the mesh over, and stops it if the plan names a node that it lacks. Without a plan, no node fails. */
  static async of(mesh: TestMesh, plan: FaultPlan | undefined): Promise<UnreliableMesh> {
    const made = new UnreliableMesh(mesh, plan);
    try {
      const nodes = plan === undefined ? [] : (plan.nodes?.map((name) => mesh.node(name)) ?? mesh.nodes);
      for (const node of new Set(nodes)) await made.#addFront(node);
      return made;
    } catch (error) {
      await made.stop();
      throw error;
    }
  }

  /** Begins the faults, which follow from the seed and this name alone. */
  begin(name: string): void {
    this.#told = [];
    if (this.#plan === undefined) return;
    for (const [node, { faults }] of this.#fronts) faults.begin(new FaultDice(this.#plan, `${name}/${node}`));
  }

  /** Ends the faults, and the connections that lead through the proxies. */
  async end(): Promise<void> {
    await Promise.all([...this.#fronts.values()].map(({ faults }) => faults.end()));
  }

  get isStopped(): boolean {
    return this.#stopped !== undefined;
  }

  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    await this.end();
    await Promise.all([...this.#fronts.values()].map(({ proxy }) => proxy.close()));
    await this.#mesh.stop();
  }

  async #addFront(node: TestNode): Promise<void> {
    const { name, nodeId, token } = node;
    const faults = new NodeFaults(this.#mesh, node, (line) => {
      this.#told.push({ after: this.#meshLines().length, line: `unreliable: ${line}` });
    });
    const proxy = await startProxy(node.url, faults);
    const { url } = proxy;
    const client = { ...createClient({ url, token }), name, nodeId, url, token };
    this.#fronts.set(name, { faults, proxy, node: withLndAccess(client, () => node.lnd) });
  }

  #meshLines(): string[] {
    const story = this.#mesh.story();
    return story === '' ? [] : story.split('\n');
  }

  #story(): string {
    const lines = this.#meshLines();
    for (const { after, line } of this.#told.toReversed()) lines.splice(after, 0, line);
    return lines.join('\n');
  }
}
