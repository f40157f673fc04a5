import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { noServer, serverLabel } from "../../src/core/labels.ts"
import { setLabel } from "../../src/peers/memberLabels.ts"
import { withAgent } from "../api/withAgent.ts"
import { AgentServices } from "../builtInAgent.ts"
import { temporaryFolder } from "../temporaryFolder.ts"

for (const [colocated, expected] of [
  [true, "a1"],
  [false, noServer]
] as const)
  it.live(`with node.colocated: ${colocated}, an agent that reached server a1 belongs to ${expected}`, () =>
    Effect.flatMap(temporaryFolder, (stateFolder) =>
      withAgent(
        () =>
          Effect.gen(function* () {
            const { membership } = yield* AgentServices
            yield* setLabel(membership, serverLabel, "a1")
            assert.strictEqual((yield* membership.members)[0]?.metadata[serverLabel], expected)
          }),
        { node: { id: "n1", stateFolder, colocated } }
      )
    )
  )
