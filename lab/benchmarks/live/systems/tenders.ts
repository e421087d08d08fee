// The service of `destiny create`. Each watcher is a signed-in page behind nginx and a gateway, and each write
// opens a tender.
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "destiny";
import { connectPage } from "../../pages/connect-page.ts";
import { type SignedIn, withSite } from "../../pages/site.ts";
import { follow } from "../follow.ts";
import type { Plan, System, Write } from "../system.ts";
import { openInChromium, ROOT, TEMPLATE } from "../tenders-page.ts";

interface Buyer extends SignedIn {
  readonly clientFile: string;
}

const PROGRAM = "service/tenders.ts";
/** The template is no part of any package's sources, so it has no types here. */
const tenders = (await import(join(TEMPLATE, PROGRAM))).default;
/** No tender closes during a run. */
const MINUTES = 10_000;

/** Runs `use` with a new site. */
export function withSystem(plan: Plan, use: (system: System) => Promise<void>): Promise<void> {
  const { protocol, replicas } = plan;
  return withSite({ protocol, replicas, program: join(copyProject(), PROGRAM) }, async (site) => {
    const { cluster, clientFile, pids } = site;
    let users = 0;
    await use({
      writerAddress: { clientFile, ...(await site.signIn("buyer", ["buyer"])) } satisfies Buyer,
      pids: () => [...cluster.serverPids, ...pids.gateway, ...pids.nginx],
      killMember: () => cluster.killLastReplica(),
      async watch(onResult) {
        const db = await connectPage(site, await site.signIn(`user ${users++}`, ["seller"]));
        const newest = Object(db.live(tenders)).newest({ limit: 10 });
        await follow<{ entries: { title: string }[] }>(newest, ({ entries }) =>
          onResult(numberIn(entries[0]?.title)),
        );
        return () => db.close();
      },
      watchInChromium: (onResult, picture) =>
        openInChromium(site, (title) => onResult(numberIn(title)), picture),
    });
  });
}

/** Connects the buyer, without a gateway. */
export async function openWriter({ clientFile, key, certificate }: Buyer): Promise<Write> {
  const calls = tenders(await connect(clientFile, { key, certificate }));
  return async (number) => {
    const tender = { title: `${number} pallets of spare parts`, minutes: MINUTES };
    return (await calls.open(tender).withSlot()).seq;
  };
}

/** Replicas load no service from inside Destiny's own packages. */
function copyProject(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-tenders-"));
  process.once("exit", () => rmSync(folder, { recursive: true }));
  cpSync(TEMPLATE, folder, { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return folder;
}

function numberIn(title = "0"): number {
  return Number.parseInt(title, 10);
}
