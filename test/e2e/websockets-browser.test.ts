import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { CHANNEL_PROTOCOL } from '../../protocols/ids.ts';
import { describeInBrowser, startBrowser } from '../harness/browser.ts';
import { nodes, stopAll } from './network-node.ts';

/** Plain libp2p, with nothing of Runnel. A node takes only peers whose key could be a node id. */
const page = `
  import { noise } from '@chainsafe/libp2p-noise';
  import { generateKeyPair } from '@libp2p/crypto/keys';
  import { identify } from '@libp2p/identify';
  import { webSockets } from '@libp2p/websockets';
  import { yamux } from '@libp2p/yamux';
  import { multiaddr } from '@multiformats/multiaddr';
  import { createLibp2p } from 'libp2p';
  globalThis.protocolsAt = async (address) => {
    const node = await createLibp2p({
      privateKey: await generateKeyPair('secp256k1'),
      transports: [webSockets()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
      connectionGater: { denyDialMultiaddr: () => false },
      services: { identify: identify({ runOnConnectionOpen: false }) },
    });
    return (await node.services.identify.identify(await node.dial(multiaddr(address)))).protocols;
  };`;

describeInBrowser('libp2p in a browser', () => {
  it('connects to a node over a WebSocket', async () => {
    const [node] = await nodes(1, () => ({ listen: ['/ip4/127.0.0.1/tcp/0/ws'] }));
    onTestFinished(stopAll);
    const stdin = { contents: page, resolveDir: import.meta.dirname };
    const { outputFiles } = await build({ stdin, bundle: true, write: false, platform: 'browser' });
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const tab = await browser.newPage();
    // Any answer from loopback makes a secure context, which libp2p's cryptography needs.
    await tab.goto(`http://127.0.0.1:${node!.address.split('/')[4]}/`);
    await tab.addScriptTag({ content: outputFiles[0]!.text });
    expect(await tab.evaluate(`protocolsAt('${node!.address}')`)).toContain(CHANNEL_PROTOCOL);
  });
});
