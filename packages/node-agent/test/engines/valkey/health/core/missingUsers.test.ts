import { assert, it } from "vitest"

import { readingAfter } from "../afterChange.ts"

const [usual, bare] = [["app", "default"], ["default"]]

it.each([
  ["all have the same", {}, []],
  ["a replica lacks one", { a2: bare }, ["a2:6379"]],
  ["a replica that took over lacks one", { a: bare }, ["a:6379"]],
  ["one server has a user of its own", { a: [...usual, "backup"] }, []],
  ["a server does not show its users", { a2: undefined }, []]
])("names the servers without a user when %s", (_, users, expected) => {
  const { findings } = readingAfter(({ survey }) => {
    for (const { answer, id } of survey.servers) answer.users = id in users ? users[id] : usual
  })
  assert.deepStrictEqual(
    findings.flatMap(({ code, members }) => (code === "valkey.missingUser" ? members : [])),
    expected
  )
})
