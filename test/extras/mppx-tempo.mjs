export { Session } from 'mppx/tempo';
export { createClient, custom } from 'viem';
export { privateKeyToAccount } from 'viem/accounts';
