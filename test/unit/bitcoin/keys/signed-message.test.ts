import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeMessageSignature, messageSigner } from '../../../../src/bitcoin/keys/signed-message.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';

/** Signatures of lnd nodes. Core Lightning's tests check the first three too. */
const published = [
  [
    'is this compatible?',
    'rbgfioj114mh48d8egqx8o9qxqw4fmhe8jbeeabdioxnjk8z3t1ma1hu1fiswpakgucwwzwo6ofycffbsqusqdimugbh41n1g698hr9t',
    '02b80cabdf82638aac86948e4c06e82064f547768dcef977677b9ea931ea75bab5',
  ],
  [
    'hi',
    'rnrphcjswusbacjnmmmrynh9pqip7sy5cx695h6mfu64iac6qmcmsd8xnsyczwmpqp9shqkth3h4jmkgyqu5z47jfn1q7gpxtaqpx4xg',
    '02de60d194e1ca5947b59fe8e2efd6aadeabfb67f2e89e13ae1a799c1e08e4a43b',
  ],
  [
    'hi',
    'ry8bbsopmduhxy3dr5d9ekfeabdpimfx95kagdem7914wtca79jwamtbw4rxh69hg7n6x9ty8cqk33knbxaqftgxsfsaeprxkn1k48p3',
    '022b8ece90ee891cbcdac0c1cc6af46b73c47212d8defbce80265ac81a6b794931',
  ],
  [
    'Grüße an lnd',
    'd78dm6q3wgqzqn1w5w5yhxsq11zcqi6fyqwysthaauqgmfyiaodbkaz5uiertofmg3w8gitti7m6e9nos9twhy8g3eukegz63exswxrx',
    '0262432886b7da909b6066088571f65ed81cdfdf567ff8d81235474c887748fbfb',
  ],
] as const;

describe('a signed text', () => {
  it.each(published)('%j with %s is of %s', (message, signature, nodeId) => {
    expect(messageSigner(message, signature)).toBe(nodeId);
    expect(messageSigner(`${message} `, signature)).not.toBe(nodeId);
  });

  it('of this node names this node, whatever letters it has', () => {
    const { node } = createSigner(new Uint8Array(64).fill(5), 'regtest');
    for (const message of ['hi', 'Grüße, 世界 🙂\n', 'x'.repeat(65_535)]) {
      const signature = encodeMessageSignature(node.signMessage(message));
      expect(signature).toMatch(/^[a-z0-9]{104}$/);
      expect(messageSigner(message, signature)).toBe(hexOf(node.nodeId));
    }
  });

  it("has no signer if the signature's numbers are invalid", () => {
    expect(messageSigner('hi', 'y'.repeat(104))).toBeUndefined();
    expect(messageSigner('hi', '9'.repeat(104))).toBeUndefined();
  });
});
