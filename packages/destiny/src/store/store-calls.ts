import type { CallOptions } from "../transport.ts";
import type {
  Lease,
  Page,
  RangeOptions,
  Transaction,
  TransactionOptions,
  TransactionResult,
  ValueOf,
  WatchOptions,
} from "./types.ts";

/** The calls of the store on which watches and locks are built. */
export interface StoreCalls {
  transaction<const O extends TransactionOptions = TransactionOptions>(
    transaction: Transaction,
    options?: O,
  ): Promise<TransactionResult<ValueOf<O>>>;
  pages<const O extends RangeOptions = RangeOptions>(options?: O): AsyncGenerator<Page<ValueOf<O>>>;
  watch(options?: WatchOptions): AsyncIterableIterator<unknown>;
  grantLease(ttlMillis: number, options?: CallOptions): Promise<Lease>;
  keepAlive(lease: number, options?: CallOptions): Promise<Lease>;
  revokeLease(lease: number, options?: CallOptions): Promise<unknown>;
}
