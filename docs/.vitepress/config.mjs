// The manual's site. `npm run docs` builds it into docs/.vitepress/dist, and fails on a dead link.
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitepress";
import { collectPages } from "./pages.mjs";

const PAGES = fileURLToPath(new URL("../build", import.meta.url));
collectPages(PAGES);

const links = (pages) => Object.entries(pages).map(([text, link]) => ({ text, link }));
const group = (text, pages) => ({ text, items: links(pages) });

const MANUAL = [
  group("Build", {
    "Quick start": "/quick-start",
    Concepts: "/concepts",
    "Writing a service": "/services",
    "Personal and confidential data": "/privacy",
    "Collections and indexes": "/collections",
    "Background work": "/background-work",
    "Data in and out": "/data",
    "Developing and testing": "/development",
    "New versions of a service": "/versions",
    Clients: "/clients",
    Reading: "/reading",
    Browsers: "/browsers",
    "The verifying gateway": "/gateway",
    "etcd's clients": "/etcd",
    "The key-value store": "/key-value",
  }),
  group("Found", {
    Capacity: "/performance",
    "Founding a cluster": "/founding",
    "Sign-in": "/sign-in",
    Deployment: "/deployment",
    "Access and audits": "/security",
  }),
  group("Operate", {
    "Monitoring and troubleshooting": "/monitoring",
    Recovery: "/recovery",
    "Changing a cluster": "/upgrades",
    "Upgrading Destiny": "/new-release",
  }),
  group("Reference", {
    "TypeScript API": "/reference/api/",
    Commands: "/reference/commands",
    Settings: "/reference/settings",
    Limits: "/reference/limits",
    Errors: "/reference/errors",
    Metrics: "/reference/metrics",
    "Details of services": "/reference/service-details",
    "Details of collections": "/reference/collection-details",
    "Built-ins of a service": "/reference/built-ins",
    "Details of clients": "/reference/client-details",
    "Details of users": "/reference/user-details",
    "Details of monitoring": "/reference/monitoring-details",
    "Details of storage": "/reference/storage",
    "External signers": "/reference/signers",
    "HTTP routes": "/reference/http",
    "Details of imports and mirrors": "/reference/data-details",
  }),
  group("Security", {
    "What is promised": "/repository/SECURITY",
    "Threat model": "/threat-model",
    Design: "/design",
    Advisories: "/repository/ADVISORIES",
  }),
  group("The paper", {
    Experiments: "/experiments/",
    "Your own protocol": "/experiments/own-protocol",
  }),
  group("See also", {
    Examples: "/repository/examples/",
    Glossary: "/repository/GLOSSARY",
    Changelog: "/repository/CHANGELOG",
  }),
];

const EXPERIMENTS = [
  group("The paper", {
    Experiments: "/experiments/",
    Results: "/experiments/results",
    Evaluation: "/experiments/evaluation",
    Claims: "/experiments/claims",
    Runs: "/experiments/runs",
    "Error of the model": "/experiments/model-error",
    "Your own protocol": "/experiments/own-protocol",
    Benchmarks: "/experiments/benchmarks",
  }),
  group(
    "Figures",
    Object.fromEntries(
      [2, 3, 7, 8, 9, 10].map((number) => [`Figure ${number}`, `/experiments/fig${number}`]),
    ),
  ),
];

const MAINTAINERS = [
  group("For maintainers", {
    Architecture: "/repository/ARCHITECTURE",
    Contributing: "/repository/CONTRIBUTING",
    Protocols: "/protocols/",
    Reliability: "/maintainers/reliability",
    "What signatures bind": "/maintainers/bindings",
    Dependencies: "/maintainers/dependencies",
  }),
];

/** The paths of the parts that stand apart from the manual. Each has its own sidebar, and the search leaves them out. */
const APART = {
  "/experiments/": EXPERIMENTS,
  "/repository/lab/records/": EXPERIMENTS,
  "/protocols/": MAINTAINERS,
  "/maintainers/": MAINTAINERS,
  "/repository/ARCHITECTURE": MAINTAINERS,
  "/repository/CONTRIBUTING": MAINTAINERS,
  "/repository/packages/": MAINTAINERS,
  "/repository/lab/": MAINTAINERS,
  "/repository/tests/": MAINTAINERS,
};

const isSearched = (page) =>
  !page.endsWith("-source.md") && !Object.keys(APART).some((path) => `/${page}`.startsWith(path));

/** Names headings as sites for repositories do, so that one link works in both places. */
const slugify = (heading) =>
  heading
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\-_ ]/gu, "")
    .replaceAll(" ", "-");

// biome-ignore lint/style/noDefaultExport: VitePress reads the default export
export default defineConfig({
  title: "Destiny",
  description: "Byzantine fault-tolerant state-machine replication",
  srcDir: PAGES,
  markdown: { html: false, attrs: { disable: true }, anchor: { slugify } },
  themeConfig: {
    nav: links({ Manual: "/", "The paper": "/experiments/", "For maintainers": "/repository/CONTRIBUTING" }),
    sidebar: { ...APART, "/": MANUAL },
    outline: [2, 3],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        _render: (source, page, markdown) =>
          isSearched(page.relativePath) ? markdown.render(source, page) : "",
      },
    },
  },
});
