/** An MCP server with the tools of a shop, and a client of it. */
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { InMemoryTransport } from '@modelcontextprotocol/sdk/inMemory.js';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import type { CallToolResult } from '@modelcontextprotocol/sdk/types.js';
import { z } from 'zod';
import type { Paywall } from '../../../src/sdk/paywall/paywall.ts';

export const textResult = (text: string): CallToolResult => ({ content: [{ type: 'text', text }] });

/** Makes a server with tools that cost 0.4 sat, and says in `served` which calls reached them. */
export function toolServer(pay: Paywall, served: string[] = []): McpServer {
  const server = new McpServer({ name: 'quotes', version: '1' });
  server.registerTool(
    'quote',
    { inputSchema: { symbol: z.string() } },
    pay.tool('quote', { msat: 400n }, async ({ symbol }) => {
      served.push(symbol);
      if (symbol === 'unknown') return { ...textResult('no such symbol'), isError: true };
      if (symbol === 'broken') throw new Error('the exchange is closed');
      return textResult(`42 ${symbol}`);
    }),
  );
  server.registerTool(
    'search',
    { inputSchema: {} },
    pay.tool('search', { maxMsat: 400n }, async (_args, _extra, meter) => {
      meter.charge(100n);
      return textResult('found');
    }),
  );
  return server;
}

/** Connects a client in memory. */
export async function clientOf(server: McpServer): Promise<Client> {
  const client = new Client({ name: 'agent', version: '1' });
  const [near, far] = InMemoryTransport.createLinkedPair();
  await Promise.all([server.connect(near), client.connect(far)]);
  return client;
}
