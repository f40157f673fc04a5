/** A feature whose need is unmet does not compile. `packages:try` compiles this file against the packed types. */
import { defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { Workloads } from "@coterie/node-agent/features/drain/Workloads"
import { groups } from "@coterie/node-agent/features/groups"
import { locality } from "@coterie/node-agent/features/locality"
import { Console, Effect, Layer } from "effect"

const jobs = defineFeature({
  name: "jobs",
  layer: () =>
    Layer.effectDiscard(
      Workloads.use((workloads) => workloads.register({ kind: "jobs", on: () => Effect.succeed([]) }))
    )
})

makeAgent([drain, jobs])
makeAgent([drain, groups, locality])

// @ts-expect-error -- no feature provides Workloads
makeAgent([jobs])
// @ts-expect-error -- drain provides it, but starts later
makeAgent([jobs, drain])
// @ts-expect-error -- locality needs groups
makeAgent([drain, locality])

Effect.runSync(Console.log("the types refuse three agents"))
