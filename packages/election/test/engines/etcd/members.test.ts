import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { startEtcdFake } from "../../support/etcdFake.ts"
import { membersAt } from "../../support/membersDrivers.ts"

it.live.each([
  { beside: "n1", statuses: ["n1", "n2", "n3", "n4"], lists: ["n1"] },
  { beside: "n2", statuses: ["n1", "n2", "n2", "n3", "n4"], lists: ["n2", "n1"] }
])("a reading beside $beside asks the leader n1 for its status once", ({ beside, lists, statuses }) =>
  Effect.gen(function* () {
    const { fake } = yield* startEtcdFake()
    const { reading } = yield* (yield* membersAt("etcd", fake.url(beside))).read("default")
    const askedFor = (path: string) => fake.asked(path).map(({ node }) => node)
    assert.lengthOf(
      reading.members.filter(({ isCaughtUp }) => isCaughtUp),
      4
    )
    assert.deepStrictEqual(askedFor("/v3/maintenance/status").toSorted(), statuses)
    assert.deepStrictEqual(askedFor("/v3/cluster/member/list"), lists)
  })
)
