export { McpClient } from 'mppx/mcp/client';
