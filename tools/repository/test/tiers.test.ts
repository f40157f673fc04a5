import { assert, describe, it } from "vitest"

import { read, repositoryFiles } from "../src/Sources.ts"
import { nightlyParts, partOf, quickEndToEnd, tierOf } from "../src/tiers.ts"

const tests = repositoryFiles().filter((path) => /^(packages|tools)\/.*\.test\.ts$/.test(path))

/** The test with real processes that each heading of the guarantees keeps in the gate. */
const promises = {
  "One leader": "election/test/lead",
  Recovery: "rebalancer/test/shards/run/stores",
  "Fencing tokens": "election/test/fence/fence",
  "Scheduled jobs": "election/test/jobs/stores",
  "One owner for each shard": "rebalancer/test/runShards",
  "Calls to shards": "rebalancer/test/shards/calls/ownerGoes",
  Entities: "rebalancer/test/examples/bank",
  "Stored state": "rebalancer/test/shards/stored/processes",
  "Calls between shards": "rebalancer/test/examples/bank",
  Standbys: "rebalancer/test/shards/standbys/processes",
  "Bounded reads": "locality/test/openReads",
  Membership: "membership/test/SwimMembership.processes",
  "Checks change nothing": "node-agent/test/e2e/storeFaults",
  "Moving leaders": "locality/test/LeaderLocality",
  "Moving slots": "node-agent/test/engines/valkey/driver/valkey",
  Restarts: "node-agent/test/e2e/withoutAgents",
  "Who may lead": "locality/test/LeaderLocality",
  "Handovers under Sentinel": "node-agent/test/engines/sentinel/driver/sentinel",
  "Removing a member": "node-agent/test/e2e/decommission",
  "Moving replicas": "trials/test/replicas/applications/trial",
  "What ok promises": "trials/test/replicas/applications/trial",
  "Damaged replicas": "node-agent/test/features/processHost/disk",
  Tenants: "node-agent/test/features/processHost/confine",
  "Hung disks": "node-agent/test/features/processHost/hungDisk",
  "Power cuts": "trials/test/replicas/builtIn/DataDisk",
  Backups: "node-agent/test/features/processHost/backups"
}

/** The same for each directory of an engine or a store. */
const systems = {
  "engines/etcd": "election/test/engines/etcd/etcd",
  "engines/nats": "node-agent/test/engines/nats/driver/nats",
  "engines/rqlite": "election/test/engines/rqlite/rqlite",
  "engines/sentinel": "node-agent/test/engines/sentinel/driver/sentinel",
  "engines/valkey": "node-agent/test/engines/valkey/driver/valkey",
  "stores/etcd": "election/test/stores/contract",
  "stores/kubernetes": "election/test/stores/kubernetes/kubernetes",
  "stores/postgres": "election/test/stores/contract",
  "stores/redis": "election/test/stores/redis/redis",
  "stores/rqlite": "election/test/stores/contract",
  "stores/sqlite": "election/test/stores/sqlite/sqliteProcesses"
}

const notInGate = (names: Record<string, string>) =>
  Object.values(names).filter((name) => !tests.some((path) => path.endsWith(`/${name}.e2e.test.ts`)))

describe("the gate has a test with real processes", () => {
  it("for each promise", () => {
    const headings = read("docs/guarantees.md").match(/(?<=^## ).*/gm)
    assert.sameMembers([...Object.keys(promises), "What has been tested"], headings)
    assert.isEmpty(notInGate(promises))
  })

  it("for each engine and each store", () => {
    const found = repositoryFiles().flatMap(
      (path) => /^packages\/[\w-]+\/src\/(engines\/\w+(?=\/engine\.ts)|stores\/(\w+)(?=\/\2\.ts))/.exec(path)?.[1] ?? []
    )
    assert.sameMembers(Object.keys(systems), found)
    assert.isEmpty(notInGate(systems))
  })
})

describe("the tiers", () => {
  it("go by one suffix at most", () => {
    assert.isEmpty(tests.filter((path) => /\.(long|sim|e2e|nightly)\.(?!test\.ts$)|\.integration\./.test(path)))
    assert.includeMembers(tests, quickEndToEnd)
  })

  it("give each nightly file a part, and each part a file", () => {
    const parts = new Set(tests.filter((path) => path.endsWith(".nightly.test.ts")).map(partOf))
    assert.sameMembers([...parts], Object.keys(nightlyParts))
  })

  it("refuse an unknown name", () => {
    assert.throws(() => tierOf("long"), 'COTERIE_TIER must be quick, gate or nightly, not "long"')
  })
})
