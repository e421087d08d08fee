import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { clusterView } from "@destiny/node/live/cluster-view";
import { epochNumberOf } from "@destiny/node/live/epoch-of-status";
import type { LiveReport } from "@destiny/node/live/live-report";
import { powerWarningOf } from "@destiny/node/live/volatile-signers";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Background, FailureNotice } from "./background.tsx";
import { CallForm } from "./call-form.tsx";
import { Charts } from "./charts.tsx";
import { Data } from "./data/data.tsx";
import { beginningEpochOf, type SeenEpoch, seeEpoch } from "./epoch-change.ts";
import { Events } from "./events.tsx";
import { Follow } from "./follow.tsx";
import { Headline } from "./headline.tsx";
import { Instances } from "./instances.tsx";
import { Links } from "./links.tsx";
import { Log } from "./log.tsx";
import { Replicas } from "./replicas.tsx";
import { seriesOf } from "./series.ts";
import { fetchLive, fetchService, key, type OrderPosition } from "./server.ts";

const LIVE_PERIOD_MILLIS = 1_000;

/** An edit or an upgrade may bring other commands into force while the page is open. */
const SERVICE_PERIOD_MILLIS = 1_000;

export function Page(): JSX.Element {
  const { report, epoch, lostSince } = useLive();
  const lost = lostSince !== null && <Lost since={lostSince} seen={report !== null} />;
  return report === null ? <Empty lost={lost} /> : <Cluster report={report} epoch={epoch} lost={lost} />;
}

interface ClusterProps {
  readonly report: LiveReport;
  readonly epoch: SeenEpoch | null;
  readonly lost: JSX.Element | false;
}

function whereOf({ local, replicas }: LiveReport): string {
  if (local === null) return `as replica ${replicas.map(({ status }) => status.member)[0]} sees them`;
  return local.regions === undefined ? "on this machine" : "on this machine, with emulated links";
}

function Cluster({ report, epoch, lost }: ClusterProps): JSX.Element {
  const [place, follow] = useState<OrderPosition | null>(null);
  const { cluster, local, at, replicas } = report;
  const statuses = replicas.map(({ status }) => status);
  const beginningEpoch = beginningEpochOf(epoch, at);
  const view = clusterView({ cluster, statuses, processes: local?.processes ?? null, at, beginningEpoch });
  const series = seriesOf(replicas, { at, n: view.replicas.length });
  const hasAccess = local === null ? statuses.some(({ isHttpOpen }) => isHttpOpen) : key !== null;
  const mayWrite = cluster.keyValue && hasAccess;
  const service = useService(!cluster.keyValue);
  const data = <Data isLocal={local !== null} />;
  return (
    <>
      <ClusterHeader report={report} runs={serviceOf(report, service)} size={view.replicas.length} />
      <main class={lost === false ? undefined : "stale"}>
        {lost}
        <FailureNotice statuses={statuses} />
        <Headline view={view} traffic={mayWrite && local !== null ? local.traffic : null} />
        <Survival report={report} />
        <OwnService service={service} mayCall={hasAccess} ownCaller={local?.caller} follow={follow} />
        <Background statuses={statuses} />
        {!cluster.keyValue && data}
        <Charts report={report} series={series} members={view.replicas.map(({ member }) => member)} />
        <Replicas
          view={view}
          rates={series.commands.map((column) => column.at(-1) ?? null)}
          controls={local !== null && key !== null}
          change={local?.change}
          regions={local?.regions}
        />
        {cluster.keyValue && data}
        <Log replicas={replicas} chosen={place} choose={follow} />
        <Follow
          place={place}
          follow={follow}
          mayWrite={mayWrite}
          obstacle={view.remarks[0]?.level === "good" ? null : (view.remarks[0]?.text ?? null)}
        />
        <Links view={view} />
        <Instances view={view} />
      </main>
      {local !== null && key === null && (
        <footer>To stop and start replicas here, open the address that destiny up has printed.</footer>
      )}
    </>
  );
}

interface ClusterHeaderProps {
  readonly report: LiveReport;
  readonly runs: string | null;
  readonly size: number;
}

function ClusterHeader({ report, runs, size }: ClusterHeaderProps): JSX.Element {
  return (
    <Header>
      {runs !== null && <strong>{runs}</strong>}
      {`${runs === null ? "" : ", on "}${size} replicas ${whereOf(report)}, protocol ${report.cluster.protocol}${epochOf(report)}`}
    </Header>
  );
}

/** The service of the newest epoch that a replica reports. A cluster need not name its service, which the gateway then describes. */
function serviceOf({ replicas }: LiveReport, described: ServiceFacts | null): string | null {
  const statuses = replicas.map(({ status }) => status);
  const [newest] = statuses.sort((one, other) => epochNumberOf(other) - epochNumberOf(one));
  const service = newest?.epoch?.service ?? described;
  return service === null ? null : `${service.name}, version ${service.version}`;
}

function epochOf({ replicas }: LiveReport): string {
  const epoch = Math.max(0, ...replicas.map(({ status }) => epochNumberOf(status)));
  return epoch === 0 ? "" : `, epoch ${epoch}`;
}

interface OwnServiceProps {
  readonly service: ServiceFacts | null;
  readonly mayCall: boolean;
  readonly ownCaller: string | undefined;
  readonly follow: (place: OrderPosition) => void;
}

function OwnService({ service, mayCall, ownCaller, follow }: OwnServiceProps): JSX.Element | null {
  if (service === null) return null;
  return (
    <div class="service">
      <CallForm
        key={service.version}
        service={service}
        mayCall={mayCall}
        ownCaller={ownCaller}
        follow={follow}
      />
      {mayCall && <Events />}
    </div>
  );
}

function Header({ children }: { readonly children?: JSX.Element["props"]["children"] }): JSX.Element {
  return (
    <header>
      <img src="./page.svg" alt="" width="26" height="26" />
      <h1>Destiny</h1>
      <p>{children}</p>
      {children !== undefined && <a href="#data">See the data</a>}
    </header>
  );
}

function Lost({ since, seen }: { readonly since: number; readonly seen: boolean }): JSX.Element {
  const time = new Date(since).toLocaleTimeString();
  return (
    <section class="headline bad" role="alert">
      <div>
        <p class="first">This page's server has not answered since {time}.</p>
        <p>
          {seen ? "Below is what it said last." : "Is the cluster stopped?"} The page asks again every second.
        </p>
      </div>
    </section>
  );
}

/** Before the first answer. */
function Empty({ lost }: { readonly lost: JSX.Element | false }): JSX.Element {
  return (
    <>
      <Header />
      <main>{lost || <p role="status">Asking the replicas …</p>}</main>
    </>
  );
}

/** What the cluster survives, and how to get a cluster that survives more. */
function Survival({ report }: { readonly report: LiveReport }): JSX.Element {
  const { survives, advice, f } = report.cluster;
  const statuses = report.replicas.map(({ status }) => status);
  const warning = powerWarningOf(statuses, f);
  return (
    <div class="survival">
      <p>
        {survives} <span class="hint">{advice}</span>
      </p>
      {warning !== null && <p class="notice">{warning}</p>}
    </div>
  );
}

/**
 * The latest report, and since when the server has not answered (in milliseconds since 1970), or null while
 * it does.
 */
interface Live {
  readonly report: LiveReport | null;
  readonly epoch: SeenEpoch | null;
  readonly lostSince: number | null;
}

/** Asks every second, unless nobody looks. */
function useLive(): Live {
  const [live, setLive] = useState<Live>({ report: null, epoch: null, lostSince: null });
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let ended = false;
    const ask = async (): Promise<void> => {
      try {
        const report = await fetchLive();
        const statuses = report.replicas.map(({ status }) => status);
        setLive(({ epoch }) => ({ report, epoch: seeEpoch(epoch, statuses, report.at), lostSince: null }));
      } catch {
        setLive((before) => ({ ...before, lostSince: before.lostSince ?? Date.now() }));
      }
      if (!ended && !document.hidden) timer = setTimeout(ask, LIVE_PERIOD_MILLIS);
    };
    const onVisible = (): void => {
      clearTimeout(timer);
      if (!document.hidden) void ask();
    };
    document.addEventListener("visibilitychange", onVisible);
    void ask();
    return () => {
      ended = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisible);
    };
  }, []);
  return live;
}

/**
 * The description of the cluster's own service. Null until the server has answered, and if the description is
 * not wanted.
 */
function useService(isWanted: boolean): ServiceFacts | null {
  const [service, setService] = useState<ServiceFacts | null>(null);
  useEffect(() => {
    if (!isWanted) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      const found = await fetchService().catch(() => null);
      if (isOver) return;
      if (found !== null)
        setService((known) => (JSON.stringify(known) === JSON.stringify(found) ? known : found));
      timer = setTimeout(ask, SERVICE_PERIOD_MILLIS);
    };
    void ask();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [isWanted]);
  useEffect(() => {
    if (service !== null) document.title = `${service.name} ${service.version} · Destiny`;
  }, [service]);
  return service;
}
