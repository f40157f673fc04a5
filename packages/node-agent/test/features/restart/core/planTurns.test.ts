import { assert, it } from "vitest"

import { commandsFor } from "../../../../src/features/restart/core/commandsFor.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { planTurns } from "../../../../src/features/restart/core/planTurns.ts"
import { groupOf } from "../../../support/engineReadings.ts"

it("gives all replicas on a platform's node one turn, and lets them share a command", () => {
  const groups = ["a", "b"].map((name) =>
    groupOf(name, Object.fromEntries([1, 2, 3].map((n) => [`n${n}.${name}`, "current"])), {
      leader: `n3.${name}`
    })
  )
  const members = groups.flatMap(({ copies }) =>
    copies.map(({ member }) => ({ name: member, node: member.slice(0, 2) }))
  )
  const reading = { members, groups, findings: [], unchecked: [] }
  const nodes = nodesOf(reading)
  const request = { by: "node", left: members.map(({ name }) => name), unmovable: [], ignored: [] }
  const turns = planTurns(request, { reading, nodes, draining: [], chooserOf: () => "coterie" })
  assert.deepStrictEqual(
    turns.map((turn) => turn.nodes.join()),
    ["n1.a,n1.b", "n2.a,n2.b", "n3.a,n3.b"]
  )
  const beside = nodes.map((node) => Object.assign(node, { agent: { id: node.platformNode } }))
  assert.deepStrictEqual(commandsFor(["reboot", "{agent}"], beside).get("n1.b"), ["reboot", "n1"])
})
