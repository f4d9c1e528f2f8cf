#!/usr/bin/env node
/** `scripts/chain` runs a regtest chain. See `scripts/chain --help`. */
import { createChainCommand } from './command.ts';

await createChainCommand('scripts/chain').parseAsync();
