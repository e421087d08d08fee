/**
 * The first bytes of the operations that the replicas execute themselves, without the service. Such an operation must be the only one of
 * its request. The bytes differ from those of `OperationKind`.
 */
export const Control = { Admit: 2, Reading: 3, Propose: 5, Ready: 6 } as const;

const FIRST_BYTES: ReadonlySet<number | undefined> = new Set(Object.values(Control));

/** Whether a request with these operations may be a readmission, a clock reading, a change or a `Ready`. */
export function mayBeControl(operations: readonly Uint8Array[]): boolean {
  return operations.length === 1 && FIRST_BYTES.has(operations[0]?.[0]);
}
