import { findSnapshotFault, makeSnapshot, planShards } from "@coterie/rebalancer"
import { assert, describe, it } from "vitest"

import { readEquipment } from "../../../../../src/engines/valkey/driver/core/equipment.ts"
import { type Candidate, readinessOf } from "../../../../../src/engines/valkey/driver/core/readiness.ts"
import { withWaits } from "../../../../../src/engines/valkey/driver/core/snapshotOf.ts"

const following = "slave0:ip=10.0.0.9,port=6379,state=online,offset=0,lag=0\r\n"

const primary = (id: string, changes: Partial<Candidate> = {}, info = following): Candidate => ({
  id,
  shard: id,
  address: `${id}:6379`,
  version: { name: "Valkey", version: "9.1.0" },
  equipment: readEquipment(info),
  isEmpty: false,
  isNewcomer: false,
  listedReplicas: 1,
  code: new Map(),
  ...changes
})
const alone = (id: string, changes: Partial<Candidate> = {}) => primary(id, { listedReplicas: 0, ...changes }, "")
const sentences = (...primaries: Array<Candidate>) =>
  readinessOf(primaries)
    .waits.map(({ sentence }) => sentence)
    .join("\n")
const empty = { isEmpty: true }

const withModules = (id: string, modules: ReadonlyArray<string>, changes = {}) =>
  primary(id, changes, following + modules.map((module) => `module:name=${module},api=1\r\n`).join(""))

const counting = (id: string, functions: number, isEmpty = false) =>
  primary(id, { code: undefined, isEmpty }, `${following}number_of_libraries:1\r\nnumber_of_functions:${functions}\r\n`)

describe("a primary gets no slots", () => {
  it.each([
    ["Valkey 9.1.0", "Valkey 9.0.2", true],
    ["Valkey 9.0.0", "Valkey 8.1.0", false],
    ["Valkey 8.1.0", "Valkey 7.2.5", true],
    ["Valkey 8.1.0", "Redis 7.0.15", false],
    ["Valkey 9.1.0", "Redis 8.8.0", false],
    ["Redis 8.8.0", "Redis 8.4.0", false],
    ["Redis 8.4.1", "Redis 8.4.0", true],
    ["Redis 7.2.4", "Valkey 9.1.0", true],
    ["Redis 7.4.0", "Valkey 9.1.0", false]
  ])("unless it reads the data: from %s to %s is %s", (from, to, reads) => {
    const [source, target] = [from, to].map((text) => ({
      name: text.split(" ")[0],
      version: text.split(" ")[1]
    }))
    const found = sentences(primary("a", { version: source }), primary("d", { ...empty, version: target }))
    assert.match(found, reads ? /^$/ : /^d:6379 gets no slots from a:6379: .* cannot read the data/)
  })

  it("without the source's modules, in the same version or a later one", () => {
    const source = withModules("a", ["lua,ver=1", "json,ver=10002"])
    assert.include(sentences(source, withModules("d", [], empty)), "lacks the module json (version 10002);")
    assert.include(sentences(source, withModules("d", ["json,ver=10001"], empty)), "lacks the module json")
    assert.isEmpty(sentences(source, withModules("d", ["json,ver=10003"], empty)))
  })

  it("with other code in a library", () => {
    const source = primary("a", { code: new Map([["shop", "new"]]) })
    const target = (code: string) => primary("d", { ...empty, code: new Map([["shop", code]]) })
    assert.include(sentences(source, target("old")), "that server's version of the function library shop")
    assert.isEmpty(sentences(source, target("new")))
  })

  it("with fewer functions, where only their number is known", () => {
    assert.include(sentences(counting("a", 2), counting("d", 1, true)), "it has 1 of 2 functions")
    const { unchecked, waits } = readinessOf([counting("a", 2), counting("d", 2, true)])
    assert.isEmpty(waits)
    assert.include(unchecked[0], "+function|list")
  })

  it("without a replica, if most other shards have one", () => {
    assert.match(sentences(primary("a"), primary("b"), alone("d", empty)), /^d:6379 .*CLUSTER REPLICATE d on a new/)
    assert.match(sentences(primary("a"), primary("b"), alone("c")), /^c:6379 gets no slots until it has a replica/)
    assert.isEmpty(sentences(primary("a"), alone("b"), alone("c")))
    const loading = primary("d", empty, "slave0:ip=10.0.0.9,port=6379,state=wait_bgsave\r\n")
    assert.include(sentences(primary("a"), loading), "until its replica is in sync")
  })

  it("while it may be the replica that another shard lacks", () => {
    const deadReplica = primary("a", {}, "")
    assert.include(sentences(deadReplica, alone("b"), alone("d", empty)), "-h d -p 6379 CLUSTER REPLICATE a;")
    assert.isEmpty(sentences(deadReplica, alone("b"), primary("d", empty)))
  })

  it("in its first minute only, in a cluster without replicas", () => {
    assert.include(sentences(alone("a"), alone("d", { ...empty, isNewcomer: true })), "in its first 60 s")
    assert.isEmpty(sentences(alone("a"), alone("d", empty)))
  })
})

const routes = (weights: ReadonlyArray<number>, primaries: ReadonlyArray<Candidate>) => {
  const snapshot = withWaits(
    makeSnapshot({
      dimensions: ["keys"],
      nodes: primaries.map(({ id }) => ({ id })),
      shards: Array.from({ length: 300 }, (_, slot) => ({
        replicas: ["abc"[slot % 3]],
        load: [weights[slot % 3]]
      }))
    }),
    readinessOf(primaries).waits
  )
  assert.isUndefined(findSnapshotFault(snapshot))
  const { hot, moves } = planShards({ ...snapshot, prefersRuns: true }, { maxMoves: 300 })
  return { hot, routes: new Set(moves.map(({ from, to }) => `${from} to ${to}`)) }
}

describe("a plan", () => {
  it("leaves out an empty primary that waits, and calls nobody hot for it", () => {
    const found = routes([1, 1, 1], [primary("a"), primary("b"), primary("c"), alone("d", empty)])
    assert.deepStrictEqual(found, { hot: [], routes: new Set() })
  })

  it("relieves a primary that has no replica, but gives it nothing", () => {
    const primaries = [primary("a"), primary("b"), alone("c")]
    assert.deepStrictEqual(routes([1, 1, 4], primaries).routes, new Set(["c to a", "c to b"]))
    assert.match([...routes([4, 1, 1], primaries).routes].join(), /^[^c]+$/)
  })
})
