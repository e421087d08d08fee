/**
 * The objects that `defineService` and `verifyReceipt` take. TypeScript infers these types, and the package does not
 * export their names.
 * @module
 */
export type {
  CollectionsDefinition,
  ServiceDefinition,
} from "../../../packages/core/src/service/defining/define-service.ts";
export type { ReceiptOptions } from "../../../packages/destiny/src/receipt.ts";
