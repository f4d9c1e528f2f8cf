export { MemoryTokenStore, PaymentResult, setupL402Interceptor, Wallet } from 'l402';
