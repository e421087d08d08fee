import { intervalOfPrefix } from "@destiny/core/key-value/bytes";
import { type EtcdStep, encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest, type TransactionRequest } from "@destiny/core/key-value/requests";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { LIMITS } from "@destiny/core/wire/limits";

type Operations = readonly Uint8Array[];

/** One kind of costly request. `prepare` lists the requests that make the state which the load needs. */
export interface Load {
  readonly name: string;
  readonly prepare: readonly Operations[];
  readonly request: Operations;
}

const LARGE = new Uint8Array(259_000).fill(1);
const SMALL = new Uint8Array(1);

const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));
const command = (body: Uint8Array): Uint8Array => encodeOperation(OperationKind.Command, body);
const put = (key: string, value: Uint8Array): Uint8Array => command(encodePut(key, value));

function etcd(...success: EtcdStep[]): Uint8Array {
  return command(encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] }));
}

function transaction(parts: Partial<TransactionRequest>): Uint8Array {
  const empty = { withRevisions: true, compare: [], success: [], failure: [] };
  return command(encodeRequest({ type: "transaction", ...empty, ...parts }));
}

/** Repeats an operation as often as one request allows. */
function filled(operation: Uint8Array): Operations {
  const fitting = Math.floor((LIMITS.requestBytesMax - 256) / (operation.length + 4));
  return times(Math.min(fitting, LIMITS.requestCommandsMax), () => operation);
}

const smallPuts = times(LIMITS.requestCommandsMax, (at) => put(`k${at}`, SMALL));
const largePuts = times(4, (at) => put(`large${at}`, LARGE));
const range = {
  type: "range",
  keys: intervalOfPrefix(Buffer.from("k")),
  take: 0,
  withValues: false,
} as const;
const otherDigest = { key: "large0", target: "digest", operator: "!=", operand: new Uint8Array(32) } as const;
const touch = (at: number): EtcdStep => ({
  type: "put",
  key: Buffer.from(`large${at}`),
  value: null,
  lease: 0,
  withPrevious: false,
});
const tooManyDeletes = { type: "deleteRange", prefix: "k", from: "", to: null, limit: 0 } as const;

/** Turns on the index, the events and the history, with which every write costs most. */
export const FIRST_REQUEST: Operations = [etcd()];

export const LOADS: readonly Load[] = [
  {
    name: "ranges 94,000 changes back",
    prepare: times(23, () => smallPuts),
    request: filled(etcd({ ...range, revision: 2 })),
  },
  {
    name: "128 digests of a large value",
    prepare: [largePuts],
    request: filled(transaction({ compare: times(128, () => otherDigest) })),
  },
  {
    name: "1,024 ranges in a transaction",
    prepare: [smallPuts],
    request: filled(etcd(...times(1_024, () => ({ ...range, revision: 0 })))),
  },
  {
    name: "deletes of 1,001 keys, undone",
    prepare: [smallPuts],
    request: filled(transaction({ success: [tooManyDeletes] })),
  },
  { name: "puts that keep 1 MB of values", prepare: [largePuts], request: filled(etcd(...times(4, touch))) },
  { name: "small puts", prepare: [], request: smallPuts },
  { name: "large puts", prepare: [], request: largePuts },
];
