// Vitest runs this before each test file. Files that run at the same time search for free ports in separate ranges, because a port
// that one cluster has chosen looks free until that cluster listens. The samples of released versions use ports from 21400 on.
const PORTS_EACH = 5_000;
const first = 10_100 + (Number(process.env["VITEST_POOL_ID"] ?? 0) % 2) * PORTS_EACH;
process.env["DESTINY_PORT_RANGE"] = `${first}-${first + PORTS_EACH - 1}`;
