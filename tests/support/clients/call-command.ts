import type { Client } from "@destiny/client/calls/client";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { Answer, Arguments, Name } from "@destiny/core/service/calling/call-types";
import type { DefinedService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { withVersion } from "@destiny/core/service/interface/version-tag";

/** Executes a command of a service as a request of its own, and decodes the result. */
export async function callCommand<Commands, Queries, N extends Name<Commands>>(
  client: Client,
  service: DefinedService<Commands, Queries>,
  name: N,
  ...args: Arguments<Commands[N]>
): Promise<Answer<Commands[N]>> {
  const body = withVersion(service.command(name, ...args), service.contract?.version);
  const { outcomes } = await client.submit(encodeOperation(OperationKind.Command, body));
  return service.decode(name, resultOf(outcomes[0])) as never;
}
