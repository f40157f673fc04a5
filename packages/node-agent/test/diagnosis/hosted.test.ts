/** The remedies on a platform, for the recordings of real clusters. */
import { assert, it } from "vitest"

import { diagnose } from "../../src/runtime/engines/core/diagnose.ts"
import { casesOf, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

it.each(["etcd", "rqlite"])("a hosted %s is neither started nor recovered by hand", async (engine) => {
  const suite = suites.find(({ folders }) => folders.includes(engine))
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const remedies = (isHosted) =>
    judged
      .flatMap(({ reading }) => diagnose(reading, { isHosted }).findings)
      .filter(({ code }) => /noQuorum|isolated|silent/.test(code))
      .map(({ remedy }) => remedy)
      .join("\n")
  const byHand = /peers\.json|--force-new-cluster|if it exits, read its log/
  assert.match(remedies(false), byHand)
  assert.notMatch(remedies(true), byHand)
  assert.include(remedies(true), "only if they are gone for good, run coterie group recover default")
  assert.match(remedies(true), /or rebuild it with coterie group discard default \w/)
})
