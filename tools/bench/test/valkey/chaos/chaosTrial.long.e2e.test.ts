import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { chaosTrial } from "../../../src/valkey/chaos/chaosTrial.ts"

const seed = 1

it.live.skipIf(!requireEngine("valkey", "the chaos trial").available)(
  "agents do no harm to a nearly full Valkey Cluster under seeded faults",
  () =>
    Effect.gen(function* () {
      const { broken } = yield* chaosTrial("valkey", [seed])
      assert.isEmpty(
        broken,
        [`npm run trial:valkey -- --scenario chaos --seed ${seed}`, ...broken].join("\n")
      )
    }),
  600_000
)
