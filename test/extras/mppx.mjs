export { Challenge, Credential, Mcp, Method, PaymentRequest, Receipt, z } from 'mppx';
