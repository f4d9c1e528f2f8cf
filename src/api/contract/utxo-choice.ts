/** Chooses and freezes single UTXOs. */
import { z } from 'zod';
import { outpoint, sat } from '../fields.ts';
import { method } from '../method.ts';
import { OUTPOINT } from './examples.ts';

/** An estimate names the UTXOs in its URL, which has room for this many. */
const MAX_UTXOS = 200;

const outpoints = z
  .array(outpoint)
  .min(1, 'expected at least one UTXO')
  .max(MAX_UTXOS, `expected at most ${MAX_UTXOS} UTXOs`);

export const chosenUtxos = outpoints
  .optional()
  .meta({ description: `Spend exactly these UTXOs, at most ${MAX_UTXOS}, each as <txid>:<output index>` });
export const addUtxos = z
  .boolean()
  .optional()
  .meta({ description: 'Let a fee bump add UTXOs to a transaction whose UTXOs were chosen' });
export const utxoFlag = { utxos: '--utxo <outpoints>' };

const freezing = (verb: string, summary: string, description: string, frozenSat: string) =>
  method({
    summary,
    description,
    http: { method: 'POST', path: `/v1/wallet/utxos/${verb}`, onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ utxos: outpoints.meta({ description: 'UTXOs, each as <txid>:<output index>' }) }),
    output: z.object({ frozenSat: sat.meta({ description: 'Total of all frozen UTXOs' }) }),
    cli: { args: ['utxos'], example: `runnel ${verb}utxo ${OUTPOINT}` },
    example: { input: { utxos: [OUTPOINT] }, output: { frozenSat } },
  });

export const freezeMethods = {
  freezeutxo: freezing(
    'freeze',
    'Keep UTXOs from being spent',
    'The node never spends a frozen UTXO, not even for a force close. It therefore refuses to freeze UTXOs ' +
      'that the fee reserve needs.',
    '4899390',
  ),
  unfreezeutxo: freezing('unfreeze', 'Let frozen UTXOs be spent again', 'UTXOs that are not frozen stay so.', '0'),
};
