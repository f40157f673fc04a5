import { assert, describe, it } from "vitest"

import { sentinelReading } from "../../../../../src/engines/sentinel/driver/sentinel.ts"
import { inspectionWith } from "../inspection.ts"

const blockedWith = (change?) => {
  const { unchecked } = sentinelReading(inspectionWith(change))
  return ["stop", "failover", "handover"].filter((step) =>
    unchecked.some(({ blocks }) => blocks?.[step]?.includes("a:1"))
  )
}

const refuseLogin = (_, inspection) => {
  for (const sentinel of inspection.sentinels)
    Object.assign(sentinel, { answer: undefined, failure: { cause: "login", detail: "NOAUTH" } })
}

describe("a reading outside a Cluster", () => {
  it.each([
    ["a sound deployment", undefined, []],
    ["a renamed command", ({ c }) => (c.renamed = ["SLAVEOF"]), ["failover", "handover"]],
    ["unread settings", ({ c }) => (c.settings = undefined), ["failover", "handover"]],
    [
      "unread users",
      ({ c }) => Object.assign(c, { users: undefined, denied: ["ACL USERS"] }),
      ["failover", "handover"]
    ],
    ["unread permissions", ({ c }) => (c.denied = ["ACL DRYRUN"]), ["handover"]],
    ["a renamed ACL", ({ c }) => (c.renamed = ["ACL"]), ["handover"]],
    ["Sentinels that demand a password", refuseLogin, ["failover"]],
    [
      "Sentinels that were not heard",
      (_, all) => Object.assign(all, { sentinels: [], unheard: "denied" }),
      ["failover"]
    ],
    [
      "an unread min-replicas-to-write",
      ({ a }) => Object.assign(a, { settings: undefined, fields: { ...a.fields, min_slaves_good_slaves: "2" } }),
      ["stop", "failover", "handover"]
    ],
    [
      "a managed server without CONFIG or Sentinels",
      ({ a }, inspection) => {
        Object.assign(a, { settings: undefined, renamed: ["CONFIG"] })
        inspection.sentinels = []
      },
      []
    ]
  ])("blocks the steps that depend on %s", (_, change, steps) => assert.deepStrictEqual(blockedWith(change), steps))

  it("has the zone of a Sentinel", () => {
    const { members } = sentinelReading(inspectionWith((_, { sentinels }) => (sentinels[1].answer.zone = "east")))
    assert.strictEqual(members.find(({ name }) => name === "b:2")?.zone, "east")
  })
})
