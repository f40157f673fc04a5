import { assert, describe, it } from "vitest"

import { planHandOver } from "../../../../../src/engines/sentinel/driver/core/planHandOver.ts"
import { inspectionWith, linkTo } from "../inspection.ts"

const planWith = (change?) => planHandOver(inspectionWith(change), "main", "a:1")

describe("the plan of a handover", () => {
  it("lets the Sentinel coordinate a sound deployment", () => assert.isTrue(planWith().canCoordinate))

  it.each([
    ["the primary lists a replica under another address", ({ a }) => (a.fields.slave1 = linkTo("c.test"))],
    [
      "a candidate follows another replica",
      ({ a, c }) => {
        delete a.fields.slave1
        c.fields.master_host = "b"
      }
    ],
    [
      "the primary may be unable to log in to its successor",
      ({ a, b }) => {
        a.settings.masterauth = "unset"
        b.settings.masterauth = "set"
      }
    ],
    ["a server has renamed CONFIG", ({ b }) => (b.renamed = ["CONFIG"])],
    ["a server is older than Valkey 9", ({ b }) => (b.summary.version = "Valkey 8.1.0")]
  ])("does not coordinate if %s", (_, change) => assert.isFalse(planWith(change).canCoordinate))

  it("is refused if the demoted primary would accept writes", () => {
    const { detail, kind } = planWith(({ a }) => (a.settings["replica-read-only"] = "no"))
    assert.strictEqual(kind, "refused")
    assert.include(detail, "a:1 would go on accepting writes")
  })
})
