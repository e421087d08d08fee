import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { auditorServersFor, chooseHistory, historyOf } from "@destiny/node/genesis/history-readers";
import type { Intent } from "./intent.ts";

/**
 * The readers of `next`, which has the next members and still the present readers. An auditor whose key is on a
 * server leaves with that server. A rotation keeps such an auditor unless it names another, because the server's
 * backups would otherwise end.
 */
export function nextAuditors(next: Genesis, intent: Intent): Pick<Genesis, "history" | "auditorServers"> {
  const { history, servers } = intent.type === "history" ? intent : afterMemberChange(next, intent);
  const entries = Object.entries({ ...next.auditorServers, ...servers });
  const staying = entries.filter(([key]) => history?.auditors.includes(key));
  return { history, auditorServers: auditorServersFor(staying) };
}

function afterMemberChange(
  next: Genesis,
  intent: Intent,
): Omit<Extract<Intent, { type: "history" }>, "type"> {
  if (intent.type !== "remove" && !("card" in intent)) return { history: next.history };
  const { addedAuditors = [], removedAuditors = [] } = intent;
  // An added member has the highest number.
  const member = intent.type === "add" ? Math.max(...next.replicas.map(memberOf)) : intent.member;
  const keepsOwn = intent.type === "rotate" && addedAuditors.length === 0;
  const kept = historyOf(next).auditors.filter(
    (key) => !removedAuditors.includes(key) && (keepsOwn || next.auditorServers?.[key] !== member),
  );
  return {
    history: chooseHistory({ auditors: [...kept, ...addedAuditors] }, next.history),
    servers: Object.fromEntries(addedAuditors.map((key) => [key, member])),
  };
}
