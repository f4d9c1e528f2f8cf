export { Mppx, Transport } from 'mppx/server';
