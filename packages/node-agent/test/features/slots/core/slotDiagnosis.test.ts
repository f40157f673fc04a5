import { assert, it } from "@effect/vitest"

import { slotDiagnosis } from "../../../../src/features/slots/core/slotDiagnosis.ts"
import { applyDiagnosis, noProblems } from "../../../../src/runtime/status/core/problemChanges.ts"

const endedBy = (first: string, next: string) => {
  let memory = noProblems
  for (let round = 0; round < 2; round++)
    [memory] = applyDiagnosis(memory, slotDiagnosis([`valkey: ${first}`]))
  return applyDiagnosis(memory, slotDiagnosis([`valkey: ${next}`]))[1].ended.length > 0
}

it("a problem lasts when only the server in its details or its remedy changes", () => {
  const unreachable = "no node reports the cluster's topology"
  assert.isFalse(endedBy(`${unreachable}: a:1 does not answer`, `${unreachable}: b:1 does not answer`))
  assert.isFalse(endedBy("replica a:1 does not answer; ask b:1", "replica a:1 does not answer; ask c:1"))
  assert.isTrue(endedBy("replica a:1 does not answer; ask b:1", "replica a:2 does not answer; ask b:1"))
})
