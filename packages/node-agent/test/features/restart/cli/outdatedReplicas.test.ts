import { assert, it } from "@effect/vitest"

import { dueReplicas, restartRefusal } from "../../../../src/features/restart/cli/outdatedReplicas.ts"

it("restarts a replica that is not outdated only if the operator has named it", () => {
  const replicas = ["hung", "outdated", "current"].map((name) => ({ name, answers: name !== "hung" }))
  const due = (areNamed) => dueReplicas(replicas, [{ name: "outdated" }], undefined, areNamed).map(({ name }) => name)
  assert.deepStrictEqual(due(true), ["hung", "outdated", "current"])
  assert.deepStrictEqual(due(false), ["outdated"])
})

it("refuses a whole restart if the program of any of its replicas does not fit", () => {
  const outdated = [
    { group: "acme", node: "n1", name: "a" },
    { group: "acme", node: "n2", name: "b", versionProblem: "install 3.5" }
  ]
  assert.strictEqual(restartRefusal(outdated, ["a", "b"]), "cannot restart acme on n2: install 3.5")
  assert.isUndefined(restartRefusal(outdated, ["a"]))
})
