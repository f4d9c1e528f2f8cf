/**
 * Stands in for the package `ln-docker-daemons` in a process that runs one of ln-service's test files. The nodes are a
 * test mesh in the parent process: see `runner.ts`.
 */
const dns = require('node:dns');
const Module = require('node:module');
const { setTimeout: sleep } = require('node:timers/promises');

// Each client would parse lnd's definitions again, which takes most of a file's time.
const loader = require(require.resolve('@grpc/proto-loader', { paths: [require.resolve('ln-service')] }));
const [{ loadSync }, parsed] = [loader, new Map()];
loader.loadSync = (path, options) => parsed.get(path) ?? parsed.set(path, loadSync(path, options)).get(path);
const lnService = require('ln-service');

const load = Module._load;
Module._load = (name, ...rest) => (name === 'ln-docker-daemons' ? module.exports : load(name, ...rest));

// grpc-js must not ask a DNS server for the service configuration of `localhost`.
dns.promises.resolveTxt = async () => [];

const waiting = new Map();
let numAsked = 0;
process.on('message', ({ id, result, error }) => {
  const { resolve, reject } = waiting.get(id);
  waiting.delete(id);
  if (waiting.size === 0) process.channel.unref();
  if (error === undefined) resolve(result);
  else reject(new Error(error));
});
process.channel.unref();

function ask(command, input) {
  const id = numAsked++;
  process.channel.ref();
  process.send({ id, command, input });
  return new Promise((resolve, reject) => waiting.set(id, { resolve, reject }));
}

// Some files exit in a hook, before their result is printed.
const { exit } = process;
process.exit = (code) => void setTimeout(() => exit(code), 200);

const refusals = new Set();

/** The files retry whatever fails, so a file that times out shows its cause only in these lines. */
function printRefusal(path, { code, details }) {
  const line = `# ${path}: ${details}`;
  if (code > 1 && !refusals.has(line)) process.stdout.write(`${line}\n`);
  refusals.add(line);
}

/** Tells the runner of each call that the file makes. */
function connect({ socket, cert, macaroon }) {
  const { lnd } = lnService.authenticatedLndGrpc({ socket, cert, macaroon });
  for (const client of Object.values(lnd))
    for (const [name, method] of Object.entries(Object.getPrototypeOf(client)))
      client[name] = (...args) => {
        process.send({ called: method.path });
        return method.apply(client, args).on('status', (status) => printRefusal(method.path, status));
      };
  return lnd;
}

async function retry(work) {
  for (let left = 100; ; left--) {
    try {
      return await work();
    } catch (error) {
      if (left === 0) throw error;
      await sleep(50);
    }
  }
}

exports.spawnLightningCluster = async ({ size = 1, lnd_configuration: flags = [] }) => {
  const { mesh, nodes } = await ask('spawn', { size, flags });
  return {
    kill: () => ask('stop', { mesh }),
    nodes: nodes.map(({ name, id, socket, access }) => ({
      id,
      socket,
      lnd: connect(access),
      rpc: ({ macaroon }) => ({ lnd: connect({ ...access, macaroon }) }),
      generate: ({ address, count = 1 }) => ask('generate', { mesh, to: address ?? name, count }),
      kill: () => ask('kill', { mesh, name }),
    })),
  };
};

exports.setupChannel = async ({ lnd, generate, to, capacity = 1e6, give_tokens, is_private, partner_csv_delay }) => {
  const public_key = to.id ?? to.public_key;
  // A node without on-chain funds for fees refuses to forward.
  await to.generate?.({});
  await generate({ count: 100 });
  await retry(() => lnService.addPeer({ lnd, public_key, socket: to.socket, retry_count: 1, retry_delay: 1 }));
  const terms = { local_tokens: capacity, give_tokens, is_private, partner_csv_delay };
  const funding = await lnService.openChannel({ lnd, partner_public_key: public_key, ...terms });
  await generate({ count: 6 });
  return retry(async () => {
    const { channels } = await lnService.getChannels({ lnd });
    const channel = channels.find(({ transaction_id }) => transaction_id === funding.transaction_id);
    const { policies } = await lnService.getChannel({ lnd, id: channel.id });
    if (policies.some(({ cltv_delta }) => !cltv_delta)) throw new Error('the channel lacks a policy');
    return channel;
  });
};
