import { expect, it, onTestFinished, vi } from 'vitest';
import { nodeCrypto } from '../../../../protocols/platform.ts';
import { backupCipher } from '../../../../src/bitcoin/keys/backup-cipher.ts';

it('seals the same bytes on a runtime without ChaCha20-Poly1305 as with the native cipher', () => {
  const [key, nonce, text] = [new Uint8Array(32).fill(1), new Uint8Array(24).fill(2), Uint8Array.of(3, 4)];
  const native = vi.spyOn(nodeCrypto!, 'createCipheriv');
  onTestFinished(() => native.mockRestore());
  const cipher = backupCipher(key);
  native.mockClear();
  const sealed = cipher.seal(text, nonce, text);
  expect(native).toHaveBeenCalledOnce();
  native.mockImplementation(() => {
    throw new Error('Unknown cipher');
  });
  expect([...backupCipher(key).seal(text, nonce, text)]).toEqual([...sealed]);
});
