import { assert, describe, it } from "vitest"

import { okToStop } from "../../../../../src/engines/core/okToStop.ts"
import { type Change, forgetsA2, readingAfter } from "../afterChange.ts"

describe("a primary whose replica some servers do not know", () => {
  it.each([
    [["a", "b", "c", "b2", "c2"], false],
    [["b"], false],
    [["b2", "c2"], true]
  ])("may stop only if the replica can win the vote: unknown to %j", (ids, isOk) => {
    const reading = readingAfter((c) => forgetsA2(c, ...ids))
    assert.strictEqual(okToStop(reading, ["a:6379"]).isOk, isOk)
  })
})

/** The primary `a` has been gone for this long, with a node timeout of 10 s. */
const goneFor = (millis: number, change: Change = () => {}) =>
  readingAfter((c, isLater) => {
    c.server("a2").answer.settings["cluster-node-timeout"] = "10000"
    c.dies("a", millis > 10_000 ? "fail" : "master")
    for (const { answer, id } of c.survey.servers)
      if (answer !== undefined)
        c.line("a", { pingSentAt: Number(answer.fields["server_time_usec"]) / 1000 - millis }, id)
    change(c, isLater)
  })

describe("a shard whose primary is gone", () => {
  it.each<[string, number, Change | undefined, "failingOver" | "stuck" | "unknown"]>([
    ["is failing over before the node timeout", 2000, undefined, "failingOver"],
    ["is failing over during the election", 11_000, undefined, "failingOver"],
    ["is stuck long after the node timeout", 30_000, undefined, "stuck"],
    [
      "is stuck if its replica may not take over",
      11_000,
      (c) => c.line("a2", { flags: ["slave", "nofailover"] }),
      "stuck"
    ],
    ["is not failing over if a second voter has just stopped", 2000, (c) => c.dies("b", "master"), "unknown"]
  ])("%s", (_, millis, change, expected) => {
    const { findings, groups } = goneFor(millis, change)
    assert.strictEqual(groups[0].isFailingOver === true, expected === "failingOver")
    assert.strictEqual(
      findings.some(({ code }) => code === "valkey.noFailover"),
      expected === "stuck"
    )
  })
})
